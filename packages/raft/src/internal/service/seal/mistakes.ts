/** The mistakes that the seal ends. */
import * as Predicate from "effect/Predicate"
import * as Record from "effect/Record"

/** Each message about a mistake contains its phrase, because a remote client and a log receive only the text. */
export const phrases = {
  ChangesInPlace: "changes its state in place",
  InvalidState: "fails a check",
  NotDeterministic: "is not deterministic",
  DateDeadline: "but the service uses cluster time"
} as const

export type Mistake = keyof typeof phrases

/** The defect of a call whose handler has made a mistake. */
export class MistakeError extends TypeError {
  /** Private, so that no checksum or encoding of a defect includes it. */
  readonly #mistake: Mistake

  constructor(mistake: Mistake, message: string, options?: ErrorOptions) {
    super(message, options)
    this.#mistake = mistake
  }

  get mistake(): Mistake {
    return this.#mistake
  }
}

/** Reads the tag of a defect, which may come from another copy of this package. */
export const mistakeOf = (defect: unknown): Mistake | undefined =>
  Predicate.hasProperty(defect, "mistake") ? Record.keys(phrases).find((each) => each === defect.mistake) : undefined

/** Only for text that has lost its tag, on the network or in a log. */
export const mistakeIn = (text: string): Mistake | undefined =>
  Record.keys(phrases).find((mistake) => text.includes(phrases[mistake]))

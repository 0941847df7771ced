/** The mistakes that the seal ends. Their messages identify them, because a remote client receives only the text. */
import * as Record from "effect/Record"

/** Each message about a mistake contains its phrase. */
export const phrases = {
  ChangesInPlace: "changes its state in place",
  InvalidState: "fails a check",
  NotDeterministic: "is not deterministic",
  DateDeadline: "but the service uses cluster time"
} as const

export type Mistake = keyof typeof phrases

export const mistakeIn = (message: string): Mistake | undefined =>
  Record.keys(phrases).find((mistake) => message.includes(phrases[mistake]))

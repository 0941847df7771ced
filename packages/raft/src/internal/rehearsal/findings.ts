/** Collects what a rehearsal finds, and bounds its text. */
import * as Data from "effect/Data"
import type { Difference } from "./changeDiff.ts"
import * as Values from "./values.ts"

/** The rehearsal could not run: its input is missing, damaged, or not from the deployed services. */
export class RehearsalError extends Data.TaggedError("RehearsalError")<{ readonly message: string }> {}

/** An earlier kind can cause a later one. */
const kinds = [
  "Incompatible",
  "RestoreFails",
  "IndexThrows",
  "InvalidRows",
  "Duplicates",
  "StartDiffers",
  "MigrationDisagrees",
  "PayloadRejected",
  "UndeclaredEdit",
  "NewVersionFails"
] as const

/** One cause for which a deploy is unsafe. */
export interface Problem {
  readonly kind: string
  readonly service: string
  readonly summary: string
  /** The number of calls or rows. */
  readonly count: number
  readonly example: string
  readonly advice: string
}

interface Found extends Problem {
  readonly kind: typeof kinds[number]
}

interface Occurrence extends Omit<Found, "count" | "example"> {
  readonly count?: number
  /** Runs for the first occurrence only. */
  readonly example: () => string
}

const [maxText, maxValue, maxNotes] = [1000, 100, 500]

const cut = (text: string, max: number): string => text.length > max ? `${text.slice(0, max).toWellFormed()}…` : text

export const printable = (text: string): string =>
  cut(text, maxText).replaceAll(/[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu, "\ufffd")

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`

export class Findings {
  /** The values whose secrets a message may quote. */
  secrets: () => ReadonlyArray<Values.Typed> = () => []
  readonly compared = new Map<string, number>()
  readonly #problems = new Map<string, Found>()
  readonly #notes = new Set<string>()
  readonly #skipped = new Map<string, number>()

  /** Occurrences with the same service and summary are one problem. */
  add({ count = 1, example, ...rest }: Occurrence): void {
    const key = `${rest.service} ${rest.summary}`
    const known = this.#problems.get(key) ?? {
      kind: rest.kind,
      service: printable(rest.service),
      summary: printable(rest.summary),
      count: 0,
      example: printable(example()),
      advice: printable(rest.advice)
    }
    this.#problems.set(key, { ...known, count: known.count + count })
  }

  /** Replaces advice that a later entry has outdated. */
  revise(service: string, outdated: string, advice: string): void {
    for (const [key, each] of this.#problems) {
      if (each.service === service && each.advice === outdated) this.#problems.set(key, { ...each, advice })
    }
  }

  note(sentence: string): void {
    this.#notes.add(sentence)
  }

  /** Counts a call that was not compared. `text` continues a sentence such as "3 calls". */
  skip(text: string): void {
    const count = this.#skipped.get(text) ?? 0
    if (count > 0 || this.#skipped.size < maxNotes) this.#skipped.set(text, count + 1)
  }

  /** Every text that comes from the data or from a handler must pass through this. */
  quote(text: string): string {
    return Values.withoutSecrets(text, this.secrets())
  }

  /** Shows two long strings from shortly before their first difference. */
  contrast(strings: readonly [was: string, is: string]): string {
    const [was, is] = [this.quote(strings[0]), this.quote(strings[1])]
    let same = 0
    while (same < was.length && was[same] === is[same]) same++
    const from = (text: string) => cut(same < 80 ? text : `…${text.slice(same - 40).toWellFormed()}`, maxValue)
    return `${from(was)} becomes ${from(is)}`
  }

  key(key: Values.Typed): string {
    return cut(this.quote(Values.show(key)), maxValue)
  }

  describe({ is, key, path, was }: Difference): string {
    const row = key === undefined ? "" : ` at the key ${this.key(key)}`
    return `${path}${row}: ${this.contrast(Values.showBoth(was, is))}`
  }

  get problems(): Array<Found> {
    return kinds.flatMap((kind) => [...this.#problems.values()].filter((each) => each.kind === kind))
  }

  get unchecked(): Array<string> {
    const skipped = Array.from(this.#skipped, ([text, count]) => `${counted(count, "call")} ${text}`)
    return [...skipped, ...this.#notes].map(printable)
  }
}

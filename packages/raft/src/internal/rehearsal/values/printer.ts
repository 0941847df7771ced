/** Prints the data that a report quotes: bounded, and without secrets or control characters. */
import type { Difference } from "./changeDiff.ts"
import * as Values from "./values.ts"

const maxText = 1000
const maxValue = 100

const cut = (text: string, max: number): string => text.length > max ? `${text.slice(0, max).toWellFormed()}…` : text

/** Every text of a report passes through this. */
export const printable = (text: string): string =>
  cut(text, maxText).replaceAll(/[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu, "\ufffd")

export class Printer {
  readonly #sources: () => ReadonlyArray<Values.Typed>

  /** `sources` returns the values whose secrets a text may quote. */
  constructor(sources: () => ReadonlyArray<Values.Typed>) {
    this.#sources = sources
  }

  /** A printer that reads the secrets only once, for many examples of states that do not change meanwhile. */
  fixed(): Printer {
    const sources = this.#sources()
    return new Printer(() => sources)
  }

  /** Every text that comes from the data or from a handler must pass through this. */
  quote(text: string): string {
    return Values.withoutSecrets(text, this.#sources())
  }

  /** Shows two long strings from shortly before their first difference. */
  contrast(strings: readonly [was: string, is: string]): string {
    const was = this.quote(strings[0])
    const is = this.quote(strings[1])
    let same = 0
    while (same < was.length && was[same] === is[same]) same++
    const from = (text: string) => cut(same < 80 ? text : `…${text.slice(same - 40).toWellFormed()}`, maxValue)
    return `${from(was)} becomes ${from(is)}`
  }

  key(key: Values.Typed): string {
    return cut(this.quote(Values.show(key)), maxValue)
  }

  describe({ is, key, path, was }: Omit<Difference, "count">): string {
    const row = key === undefined ? "" : ` at the key ${this.key(key)}`
    return `${path}${row}: ${this.contrast(Values.showBoth(was, is))}`
  }
}

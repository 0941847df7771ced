/** The texts of statements that a warning has named. Each text is named once. */

const mostTexts = 1000
const mostLength = 300

/** Texts that begin alike count as one, so that the memory is bounded. */
const beginningOf = (sql: string): string => sql.trim().slice(0, mostLength)

export class WarnOnce {
  readonly #beginnings = new Set<string>()

  /** Whether a warning may name this text. After 1,000 texts there are no more warnings. */
  isNew(sql: string): boolean {
    return this.#beginnings.size < mostTexts && !this.#beginnings.has(beginningOf(sql))
  }

  /** Notes the text, and returns what the warning shows of it. */
  name(sql: string): string {
    const beginning = beginningOf(sql)
    // A copy, because V8 keeps the whole text for a slice of it.
    this.#beginnings.add(structuredClone(beginning))
    return beginning
  }
}

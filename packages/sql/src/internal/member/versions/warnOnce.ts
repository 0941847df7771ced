/** Deduplicates warnings, so that each SQL string is reported once. */

const maxStatements = 1000
const maxLength = 300

/** Statements are identified by a prefix, to bound memory. */
const prefixOf = (sql: string): string => sql.trim().slice(0, maxLength)

export class WarnOnce {
  readonly #prefixes = new Set<string>()

  /** Whether to warn about this statement. Warnings stop after 1,000 distinct statements. */
  isNew(sql: string): boolean {
    return this.#prefixes.size < maxStatements && !this.#prefixes.has(prefixOf(sql))
  }

  /** Records the statement and returns the prefix to show in the warning. */
  record(sql: string): string {
    const prefix = prefixOf(sql)
    // Copy, because a V8 slice retains the whole string.
    this.#prefixes.add(structuredClone(prefix))
    return prefix
  }
}

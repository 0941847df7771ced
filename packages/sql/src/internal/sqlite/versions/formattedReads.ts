/**
 * Validates, during a transition, the reads that can turn a real number into text, as an ORM's nested JSON does. Their
 * digests can differ between SQLite versions, so that one version would commit a transaction that conflicts on another.
 * Such a read is valid instead if its member had applied the verdict on the last write, and so had the winning rows.
 */
import { describeStatement } from "../../statements/openTransaction.ts"
import type { Command, Reply, Step } from "../../statements/protocol/statement.ts"

const formats = /\b(?:jsonb?\w*|\w*concat\w*|string_agg|cast|printf|format|quote)\s*\(|\|\|/i

/**
 * Returns the conflict, or the command without those reads. Its other results are all validated: see
 * `sqlite/hashes/writtenRows.ts`. `validFrom` is the index of that verdict.
 */
export const validate = (
  command: Command,
  validFrom: number,
  isSkippable: (sql: string) => boolean
): Command | Reply => {
  const { base, steps } = command
  const isFormatted = ({ resultDigest, sql }: Step) =>
    resultDigest !== undefined && formats.test(sql) && isSkippable(sql)
  const first = steps.find(isFormatted)
  const others = steps.filter((step) => !isFormatted(step))
  if (first === undefined || base === 0 || others.length === 0) return { ...command, base: 0 }
  return base < validFrom ? { conflict: describeStatement(first) } : { ...command, base: 0, steps: others }
}

/** The failure of a transfer task in a worker process, which does not import Effect. */
import { errcodeOf } from "../../statements/errcode.ts"

/** See `SqlFileError`. */
export const reasons = ["Source", "Schema", "Target", "OutOfRange", "Corrupt", "Failed"] as const

export type Reason = typeof reasons[number]

export class Rejection extends Error {
  readonly reason: Reason

  constructor(reason: Reason, message: string) {
    super(message)
    this.reason = reason
  }
}

/** Whether SQLite reported `SQLITE_ERROR` or `SQLITE_CONSTRAINT`, which the schema or the rows cause. */
export const isCausedByContent = (error: unknown): boolean => [1, 19].includes(errcodeOf(error) & 0xff)

/** The number of problems that one message lists. */
export const maxListed = 20

export const listOf = (problems: ReadonlyArray<string>): string => {
  const rest = problems.length > maxListed ? [`and ${problems.length - maxListed} more`] : []
  return [...problems.slice(0, maxListed), ...rest].map((problem) => `\n  - ${problem}`).join("")
}

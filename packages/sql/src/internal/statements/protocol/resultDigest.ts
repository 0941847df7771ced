/** The result digest, which validates optimistic transactions and feeds the content sample. */
import { hash } from "node:crypto"
import type { FormatVersion, Outcome, Step, Value } from "./statement.ts"
import { written as bytesOf } from "./valueCodec.ts"

const shortHash = (data: Uint8Array | string): string => hash("sha256", data, "base64url").slice(0, 22)

/** Strips the numbers that SQLite appends to duplicate column names, because they are random after the fifth. */
const withoutNumbers = (text: string): string => text.includes(":") ? text.replaceAll(/:\d+\b/g, ":") : text

/**
 * Hashes a statement's outcome. Rows are hashed before the client transforms the column names. Format version 1 hashes
 * an error only by its code, although an application also sees the message.
 */
export const digest = (outcome: Outcome, version: FormatVersion = 1): string => {
  if ("rejection" in outcome) {
    const { errcode, message } = outcome.rejection
    return version === 1 ? `!${errcode}` : `!${errcode} ${shortHash(message)}`
  }
  const { rows, written } = outcome
  const [first] = rows
  if (first === undefined && written === undefined) return ""
  const bytes = bytesOf((writer) => {
    // Hash the column names only once, because all rows share them.
    if (first !== undefined && !Array.isArray(first)) {
      for (const name of Object.keys(first)) writer.text(version === 1 ? name : withoutNumbers(name))
    }
    for (const row of rows) for (const value of Object.values<Value>(row)) writer.value(value)
    if (written !== undefined) { for (const value of [written.changes, written.lastInsertRowid]) writer.value(value) }
  })
  return shortHash(bytes)
}

/** Whether a step has a lazy digest, which omits the row ID. Before the step has a digest, whether it asks for one. */
export const isLazy = ({ defersRowId, resultDigest }: Step): boolean =>
  resultDigest?.startsWith("#") ?? defersRowId === true

/** The digest that validates a step. Lazy digests need format version 5. */
export const digestOfStep = (step: Step, outcome: Outcome, version: FormatVersion): string =>
  version >= 5 && isLazy(step) && "rows" in outcome && outcome.written !== undefined
    ? `#${outcome.written.changes}`
    : digest(outcome, version)

/** Whether the client saw the statement fail. */
export const isDigestOfError = (resultDigest: string | undefined): boolean => resultDigest?.startsWith("!") === true

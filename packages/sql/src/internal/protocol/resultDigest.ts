/** The result digest, which validates optimistic transactions and feeds the content sample. */
import { hash } from "node:crypto"
import type { Outcome, Value } from "./statement.ts"
import { written as bytesOf } from "./valueCodec.ts"

/** Hashes a statement's outcome. Values are hashed only as SQLite returns them, and errors only by their code. */
export const digest = (outcome: Outcome): string => {
  if ("rejection" in outcome) return `!${outcome.rejection.errcode}`
  const { rows, written } = outcome
  const [first] = rows
  if (first === undefined && written === undefined) return ""
  const bytes = bytesOf((writer) => {
    // All rows of a result set have the same column names.
    if (first !== undefined && !Array.isArray(first)) { for (const name of Object.keys(first)) writer.text(name) }
    for (const row of rows) for (const value of Object.values<Value>(row)) writer.value(value)
    if (written !== undefined) { for (const value of [written.changes, written.lastInsertRowid]) writer.value(value) }
  })
  return hash("sha256", bytes, "base64url").slice(0, 22)
}

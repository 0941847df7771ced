import { hash } from "node:crypto"
import type { Outcome, Value } from "./statement.ts"
import { written as bytesOf } from "./valueCodec.ts"

/** A digest of what a program saw. Other bytes than those that SQLite gives for a value never come into it. */
export const digest = (outcome: Outcome): string => {
  if ("refusal" in outcome) return `!${outcome.refusal.errcode}`
  const { rows, written } = outcome
  const [first] = rows
  if (first === undefined && written === undefined) return ""
  const bytes = bytesOf((writer) => {
    // All rows of an answer have the same names.
    if (first !== undefined && !Array.isArray(first)) { for (const name of Object.keys(first)) writer.text(name) }
    for (const row of rows) for (const value of Object.values<Value>(row)) writer.value(value)
    if (written !== undefined) { for (const value of [written.changes, written.lastInsertRowid]) writer.value(value) }
  })
  return hash("sha256", bytes, "base64url").slice(0, 22)
}

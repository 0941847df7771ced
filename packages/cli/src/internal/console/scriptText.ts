/** Reads a script from a file or from standard input. */
import * as SqlText from "@effect-raft/storage/shared/SqlText"
import * as SqliteHeader from "effect-raft/shared/SqliteHeader"
import type { Buffer } from "node:buffer"
import * as Input from "../terminal/input.ts"

/**
 * The maximum size of a script. The whole script is held in memory, so that it can be validated before any statement
 * runs.
 */
const maxBytes = 64 * 1024 * 1024

/** Throws if the bytes are not text. */
export const decode = (bytes: Buffer): string => {
  if (SqliteHeader.hasMagic(bytes)) {
    throw new Error("it is a SQLite database, and not a script. Use `effect-raft sql import`")
  }
  return SqlText.decode(bytes)
}

export const read = Input.reader({
  maxBytes,
  tooLarge: "it exceeds 64 MiB. Split it, or use `effect-raft sql import`",
  decode
})

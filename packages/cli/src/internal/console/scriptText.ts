/** Reads a script from a file or from standard input. */
import * as SqlText from "@effect-raft/storage/shared/SqlText"
import * as SqliteHeader from "effect-raft/shared/SqliteHeader"
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import type { Readable } from "node:stream"
import { type Failure, nothingChanged } from "../terminal/failure.ts"

/**
 * The maximum size of a script. The whole script is held in memory, so that it can be validated before any statement
 * runs.
 */
const maxBytes = 64 * 1024 * 1024

const readAll = async (input: Readable): Promise<Buffer> => {
  const chunks: Array<Buffer> = []
  let size = 0
  for await (const chunk of input) {
    chunks.push(chunk)
    size += chunk.length
    if (size > maxBytes) throw new Error("it exceeds 64 MiB. Split it, or use `effect-raft sql import`")
  }
  return Buffer.concat(chunks)
}

/** Throws if the bytes are not text. */
export const decode = (bytes: Buffer): string => {
  if (SqliteHeader.hasMagic(bytes)) {
    throw new Error("it is a SQLite database, and not a script. Use `effect-raft sql import`")
  }
  return SqlText.decode(bytes)
}

/** Reads and decodes a script. Error messages refer to the input by `name`. */
export const read = (name: string, open: () => Readable): Effect.Effect<string, Failure> =>
  Effect.tryPromise({
    try: async () => decode(await readAll(open())),
    catch: (error) => nothingChanged(`cannot read ${name}: ${error instanceof Error ? error.message : error}`)
  })

/** Reads a script in UTF-8 or UTF-16. The byte order mark is optional for UTF-8, and required for UTF-16. */
import * as SqliteHeader from "effect-raft/shared/SqliteHeader"
import * as Effect from "effect/Effect"
import { Buffer, isUtf8 } from "node:buffer"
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

const encodingOf = (bytes: Buffer): string =>
  ({ fffe: "utf-16le", feff: "utf-16be" })[bytes.toString("hex", 0, 2)] ?? "utf-8"

/** Matches a string, a quoted name, a comment, or a carriage return anywhere else. */
const quotedOrBreak = /'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|(--[^\r]*|\/\*.*?(?:\*\/|$)|\r)/gs

const withLineFeeds = (sql: string): string =>
  sql.replaceAll(quotedOrBreak, (text, unquoted: string | undefined) => unquoted?.replaceAll("\r", "\n") ?? text)

/** Throws if the bytes are not text. Line breaks inside a string literal stay as they are. */
export const decode = (bytes: Buffer): string => {
  if (SqliteHeader.hasMagic(bytes)) {
    throw new Error("it is a SQLite database, and not a script. Use `effect-raft sql import`")
  }
  const encoding = encodingOf(bytes)
  if (encoding === "utf-8" && !isUtf8(bytes)) {
    const line = bytes.toString("latin1").split("\n").findIndex((each) => !isUtf8(Buffer.from(each, "latin1"))) + 1
    throw new Error(`line ${line} is not valid UTF-8. Save it as UTF-8`)
  }
  const text = new TextDecoder(encoding, { fatal: true }).decode(bytes)
  if (text.includes("\0")) throw new Error("it contains a NUL character. Save it as UTF-8")
  // Some Windows tools end a file with Ctrl-Z.
  const content = text.endsWith("\u001a") ? text.slice(0, -1) : text
  // Convert CR-only line endings to LF, because SQLite ends a `--` comment only at an LF.
  return content.trimEnd().includes("\n") || !content.includes("\r") ? content : withLineFeeds(content)
}

/** Reads and decodes a script. Error messages refer to the input by `name`. */
export const read = (name: string, open: () => Readable): Effect.Effect<string, Failure> =>
  Effect.tryPromise({
    try: async () => decode(await readAll(open())),
    catch: (error) => nothingChanged(`cannot read ${name}: ${error instanceof Error ? error.message : error}`)
  })

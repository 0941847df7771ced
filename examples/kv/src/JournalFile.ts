/**
 * Writes a node's journal, the record of its Raft engine's inputs, to a file. An operator can replay it for debugging.
 *
 * The file is rotated to `FILE.old` when it reaches the size limit. Write errors do not affect the node.
 */
import { Effect, type Scope } from "effect"
import type { Write } from "effect-raft/Journal"
import { Buffer } from "node:buffer"
import { createWriteStream, fstatSync, openSync, renameSync, type WriteStream } from "node:fs"
import * as ExitError from "./ExitError.ts"

const maxFileBytes = 64 * 1024 * 1024

/** Lines are dropped while more than this many bytes are buffered. */
const maxBufferedBytes = 8 * 1024 * 1024

class JournalFile {
  readonly #path: string
  #stream: WriteStream
  #size = 0
  #isBroken = false

  constructor(path: string) {
    this.#path = path
    this.#stream = this.#open()
  }

  readonly write: Write = (line) => {
    if (this.#isBroken || this.#stream.writableLength > maxBufferedBytes) return false
    this.#stream.write(`${line}\n`)
    this.#size += Buffer.byteLength(line) + 1
    if (this.#size > maxFileBytes) this.#rotate()
    return !this.#isBroken
  }

  close(): Effect.Effect<void> {
    return Effect.callback((resume) => {
      if (this.#stream.closed) return resume(Effect.void)
      this.#stream.once("close", () => resume(Effect.void))
      this.#stream.end()
    })
  }

  /** Throws if the file cannot be opened. */
  #open(): WriteStream {
    const fd = openSync(this.#path, "a")
    this.#size = fstatSync(fd).size
    const stream = createWriteStream(this.#path, { fd })
    stream.on("error", () => {
      this.#isBroken = true
    })
    return stream
  }

  #rotate(): void {
    this.#stream.end()
    try {
      renameSync(this.#path, `${this.#path}.old`)
      this.#stream = this.#open()
    } catch {
      this.#isBroken = true
    }
  }
}

/** Opens the file until the scope closes. An undefined path disables the journal. */
export const open = (path: string | undefined): Effect.Effect<Write | undefined, ExitError.ExitError, Scope.Scope> => {
  if (path === undefined) return Effect.succeed(undefined)
  const file = Effect.try({
    try: () => new JournalFile(path),
    catch: (cause) => ExitError.usageError(`--journal: ${cause instanceof Error ? cause.message : String(cause)}`)
  })
  return Effect.map(Effect.acquireRelease(file, (opened) => opened.close()), ({ write }) => write)
}

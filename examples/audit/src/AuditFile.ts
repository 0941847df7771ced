/**
 * The state machine of an audit log that may be larger than memory. Its state is one append-only file.
 *
 * The first line is the ID of the node's Raft log. Each further line holds one record and its Raft log position, so one
 * write updates both the state and the applied index. A snapshot is the file without its first line.
 */
import type { Part } from "effect-raft"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { createHash, randomUUID } from "node:crypto"
import * as fs from "node:fs"
import { appendFile, mkdir, open, rename, truncate, writeFile } from "node:fs/promises"
import { dirname } from "node:path"

const Line = Schema.fromJsonString(Schema.Struct({ term: Schema.Int, index: Schema.Int, text: Schema.String }))
const encodeLine = Schema.encodeSync(Line)
const decodeLine = Schema.decodeOption(Line)

const headerBytes = 21
const headerOf = (log: number | "discarded") => `${String(log).padEnd(headerBytes - 1)}\n`

/** The in-memory summary of the records in the file. */
class Summary {
  position = { term: 0, index: 0 }
  count = 0
  size = headerBytes
  /** A running hash, so that the divergence check never reads the file. */
  readonly hash = createHash("sha256")

  add(line: string, { index, term }: Summary["position"]): number {
    this.position = { term, index }
    this.size += Buffer.byteLength(line)
    this.hash.update(line)
    return ++this.count
  }
}

/** Reads the records up to the first invalid or incomplete line (a torn write). */
async function* recordsOf(file: string) {
  let rest = ""
  for await (const chunk of fs.createReadStream(file, { start: headerBytes, encoding: "utf8" })) {
    const lines = `${rest}${chunk}`.split("\n")
    rest = lines.pop() ?? ""
    for (const line of lines) {
      const record = decodeLine(line)
      if (Option.isNone(record)) return
      yield record.value
    }
  }
}

class AuditFile {
  readonly #file: string
  #log = 0
  summary = new Summary()

  constructor(file: string) {
    this.#file = file
  }

  async bind(log: number): Promise<void> {
    this.#log = log
    await mkdir(dirname(this.#file), { recursive: true })
    await using handle = await open(this.#file, "a+")
    const { buffer } = await handle.read(Buffer.alloc(headerBytes), 0, headerBytes, 0)
    await (buffer.toString() === headerOf(log) ? this.#load() : this.reset())
  }

  /** Keeps the old file under another name, because it may be the only copy of some records. */
  async reset(): Promise<void> {
    if (fs.statSync(this.#file).size > 0) await rename(this.#file, `${this.#file}.${randomUUID()}`)
    await writeFile(this.#file, headerOf(this.#log))
    this.summary = new Summary()
  }

  /** No fsync is needed: after a power failure, the node applies the lost records again. */
  async append(records: ReadonlyArray<typeof Line.Type>): Promise<ReadonlyArray<number>> {
    const lines = records.map((record) => ({ record, line: `${encodeLine(record)}\n` }))
    await appendFile(this.#file, lines.map(({ line }) => line).join(""))
    return lines.map(({ line, record }) => this.summary.add(line, record))
  }

  async count(search: string): Promise<number> {
    if (search === "") return this.summary.count
    let count = 0
    for await (const { text } of recordsOf(this.#file)) if (text.includes(search)) count++
    return count
  }

  /**
   * Streams from the live file. This is safe: commands only append, and the handle stays valid if the file is replaced.
   */
  async snapshot(): Promise<Stream.Stream<Uint8Array>> {
    const { size } = this.summary
    // Without records, emit a newline, because a node logs a warning for an empty snapshot.
    if (size === headerBytes) return Stream.make(Buffer.from("\n"))
    const handle = await open(this.#file)
    return Stream.suspend(() => {
      const bytes = handle.createReadStream({ start: headerBytes, end: size - 1, autoClose: false })
      return Stream.orDie(Stream.fromAsyncIterable<Uint8Array, unknown>(bytes, (error) => error))
    }).pipe(Stream.ensuring(Effect.promise(() => handle.close())))
  }

  /** Replaces the file only once the whole snapshot has arrived. */
  restore<E>(snapshot: Stream.Stream<Uint8Array, E>): Effect.Effect<void, E> {
    const next = `${this.#file}.next`
    return Effect.gen({ self: this }, function*() {
      yield* Effect.promise(() => writeFile(next, headerOf(this.#log)))
      yield* Stream.runForEach(snapshot, (chunk) => Effect.promise(() => appendFile(next, chunk)))
      yield* Effect.promise(() => rename(next, this.#file).then(() => this.#load()))
    })
  }

  /** Overwrites the log ID in the header. The next `bind` then renames the file and starts an empty one. */
  discard(): Promise<void> {
    return writeFile(this.#file, headerOf("discarded"), { flag: "r+", flush: true })
  }

  async #load(): Promise<void> {
    const summary = new Summary()
    for await (const record of recordsOf(this.#file)) summary.add(`${encodeLine(record)}\n`, record)
    await truncate(this.#file, summary.size)
    this.summary = summary
  }
}

/**
 * A command is the text of a record, and its reply is the record's number. A query counts the records that contain a
 * string.
 */
export const machineOf = (path: string): Part.Machine => {
  const file = new AuditFile(path)
  return {
    disk: {
      bind: ({ id }) => Effect.promise(() => file.bind(id)),
      position: Effect.sync(() => file.summary.position),
      reset: Effect.promise(() => file.reset())
    },
    apply: (commands) =>
      Effect.promise(() =>
        file.append(commands.map(({ payload, position }) => ({ ...position, text: Buffer.from(payload).toString() })))
      ),
    read: (search) => Effect.promise(() => file.count(String(search))),
    snapshot: Effect.promise(() => file.snapshot()),
    restore: (snapshot) => file.restore(snapshot),
    keep: () => {
      const digest = file.summary.hash.copy().digest()
      return { form: "audit-1", bytes: () => [digest] }
    },
    repair: { discard: Effect.promise(() => file.discard()) }
  }
}

/**
 * The snapshots in a database: the current snapshot and the candidates to replace it.
 *
 * Each snapshot's blocks are stored under a snapshot ID (`number`). A snapshot becomes current when a log write stores
 * its ID in the metadata. While that write is in flight, the snapshot's blocks are kept even if a newer snapshot
 * arrives. Blocks of other snapshots are deleted in the background.
 */
import { Log, type LogPosition } from "effect-raft/engine"
import { crc32, matches } from "effect-raft/shared/Checksum"
import type { SnapshotChunk, SnapshotTaken, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as DeadBuffers from "../disk/deadBuffers.ts"
import { failed } from "../disk/file.ts"
import { corruptRow } from "./corruptRows.ts"
import type { Database, Statement } from "./database.ts"
import * as Tables from "./tables.ts"

// Splits a snapshot into blocks for the database. A partial block is buffered in memory.

class SnapshotBuffer {
  /** The snapshot ID. */
  readonly number: number
  #block = new Uint8Array(Tables.blockSize)
  #filled = 0
  #blocks = 0
  #size = 0
  #checksum = 0

  constructor(number: number) {
    this.number = number
  }

  /** The size and the checksum of the bytes so far. */
  get taken(): SnapshotTaken {
    return { size: this.#size, checksum: this.#checksum }
  }

  /** Appends bytes. Returns the statements that write any completed blocks. */
  push(bytes: Uint8Array): ReadonlyArray<Statement> {
    DeadBuffers.collectIfDue(this.#size)
    this.#size += bytes.length
    this.#checksum = crc32(bytes, this.#checksum)
    const written: Array<Statement> = []
    for (let rest = bytes; rest.length > 0;) {
      const fitting = rest.subarray(0, Tables.blockSize - this.#filled)
      this.#block.set(fitting, this.#filled)
      this.#filled += fitting.length
      rest = rest.subarray(fitting.length)
      if (this.#filled === Tables.blockSize) written.push(...this.takeLastBlock())
    }
    return written
  }

  /** Returns the statement that writes the last, incomplete block, if there is one. */
  takeLastBlock(): ReadonlyArray<Statement> {
    if (this.#filled === 0) return []
    const block = Tables.addBlock(this.number, this.#blocks, this.#block.subarray(0, this.#filled))
    this.#block = new Uint8Array(Tables.blockSize)
    this.#filled = 0
    this.#blocks++
    return [block]
  }
}

/** A snapshot and its ID, which is 0 if it has no blocks. */
export interface Current {
  readonly snapshot: Log.Snapshot
  readonly number: number
}

/** A complete snapshot that may become current. */
interface Complete extends SnapshotTaken {
  readonly index: LogPosition.Index
  readonly number: number
}

/** The number of blocks written per transaction. */
const batch = 4

export class SnapshotBlocks {
  readonly #database: Database
  #newest: number
  #current: Current | undefined
  /** The snapshot being taken. There is at most one. */
  #taking: SnapshotBuffer | undefined
  #taken: Complete | undefined
  #receiving: { readonly snapshot: Log.Snapshot; readonly buffer: SnapshotBuffer } | undefined
  /** The IDs of the snapshots that an in-flight write will make current. */
  #reserved: Array<number> = []

  constructor(database: Database, newest: number, current: Current | undefined) {
    this.#database = database
    this.#newest = newest
    this.#current = current
  }

  /** The IDs of all snapshots whose blocks are still needed. */
  get numbers(): ReadonlyArray<number> {
    const all = [this.#current, this.#taking, this.#taken, this.#receiving?.buffer]
    return [...this.#reserved, ...all.flatMap((each) => (each === undefined ? [] : [each.number]))]
  }

  take<E>(
    index: LogPosition.Index,
    bytes: Stream.Stream<Uint8Array, E>
  ): Effect.Effect<SnapshotTaken, StorageError | E> {
    const taking = Effect.gen({ self: this }, function*() {
      const buffer = this.#newBuffer()
      this.#taking = buffer
      let full: Array<Statement> = []
      const write = Effect.suspend(() => {
        const written = full
        full = []
        return this.#database.run("take a snapshot", written)
      })
      yield* Stream.runForEach(bytes, (chunk) => {
        full.push(...buffer.push(chunk))
        return full.length < batch ? Effect.void : write
      })
      full.push(...buffer.takeLastBlock())
      yield* write
      this.#taken = { ...buffer.taken, index, number: buffer.number }
      return buffer.taken
    })
    return taking.pipe(
      Effect.ensuring(Effect.sync(() => {
        this.#taking = undefined
      }))
    )
  }

  /** Appends a chunk and returns the statements that write it. Throws if the chunk is out of order, which is a bug. */
  receive({ bytes, offset, snapshot }: SnapshotChunk): ReadonlyArray<Statement> {
    if (offset === 0) this.#receiving = { snapshot, buffer: this.#newBuffer() }
    const receiving = this.#receiving
    const isNext = receiving !== undefined && Log.isSameSnapshot(receiving.snapshot, snapshot)
      && receiving.buffer.taken.size === offset
    if (!isNext) throw new Error(`the chunk at offset ${offset} is out of order`)
    return receiving.buffer.push(bytes)
  }

  /**
   * Returns the snapshot that a write references, with the statements for its last block. Undefined if the snapshot is
   * missing or incomplete.
   */
  prepareCurrent(snapshot: Log.Snapshot): (Current & { readonly rest: ReadonlyArray<Statement> }) | undefined {
    const current = this.#current
    const taken = this.#taken
    const receiving = this.#receiving
    if (snapshot.size === 0 && snapshot.checksum === 0) return { snapshot, number: 0, rest: [] }
    if (taken?.index === snapshot.index && taken.size === snapshot.size && taken.checksum === snapshot.checksum) {
      this.#taken = undefined
      this.#reserved.push(taken.number)
      return { snapshot, number: taken.number, rest: [] }
    }
    if (receiving !== undefined && Log.isSameSnapshot(receiving.snapshot, snapshot)) {
      this.#receiving = undefined
      if (!matches(receiving.buffer.taken, snapshot)) return undefined
      this.#reserved.push(receiving.buffer.number)
      return { snapshot, number: receiving.buffer.number, rest: receiving.buffer.takeLastBlock() }
    }
    return current !== undefined && Log.isSameSnapshot(current.snapshot, snapshot)
      ? { ...current, rest: [] }
      : undefined
  }

  /** Makes the snapshot current, and discards other candidates with the same or a lower index. */
  makeCurrent(current: Current): void {
    const { index } = current.snapshot
    this.#current = current
    this.#reserved = []
    if (this.#taken !== undefined && this.#taken.index <= index) this.#taken = undefined
    if (this.#receiving !== undefined && this.#receiving.snapshot.index <= index) this.#receiving = undefined
  }

  read(snapshot: Log.Snapshot, offset: number, length: number): Effect.Effect<Uint8Array, StorageError> {
    return Effect.gen({ self: this }, function*() {
      const current = this.#current
      if (
        current === undefined || !Log.isSameSnapshot(current.snapshot, snapshot) || offset + length > snapshot.size
      ) {
        const detail = `bytes ${offset} to ${offset + length} of the snapshot at ${snapshot.index} are unavailable`
        return yield* failed("read", this.#database.path, new Error(detail))
      }
      const result = new Uint8Array(length)
      if (length === 0) return result
      DeadBuffers.collectIfDue(offset)
      const first = Math.floor(offset / Tables.blockSize)
      const last = Math.floor((offset + length - 1) / Tables.blockSize)
      const [rows = []] = yield* this.#database.run("read", [Tables.findBlocks(current.number, first, last)])
      for (let blockIndex = first; blockIndex <= last; blockIndex++) {
        const row = rows[blockIndex - first]
        const block = Tables.blockIn(row, current.number, blockIndex)
        const start = blockIndex * Tables.blockSize
        const isComplete = block?.length === Math.min(Tables.blockSize, snapshot.size - start)
        if (block === undefined || !isComplete) {
          return yield* corruptRow(this.#database, "blocks", row, "a snapshot block is corrupt")
        }
        const part = block.subarray(Math.max(0, offset - start), offset + length - start)
        result.set(part, Math.max(0, start - offset))
      }
      return result
    })
  }

  #newBuffer(): SnapshotBuffer {
    this.#newest++
    return new SnapshotBuffer(this.#newest)
  }
}

/**
 * The snapshots in a database: the current one, and those that may become current.
 *
 * The blocks of each snapshot have their own number. The transaction of a write that names a snapshot makes it current,
 * by changing the metadata. While that write runs, no newer snapshot replaces the one that it names. Blocks of other
 * snapshots are deleted in the background.
 */
import { Log, type LogPosition } from "effect-raft/engine"
import type { SnapshotChunk, SnapshotTaken, StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { crc32 } from "node:zlib"
import { failed } from "../disk/file.ts"
import { corruptRow } from "./corruptRows.ts"
import type { Database, Statement } from "./database.ts"
import * as Tables from "./tables.ts"

// Splits a snapshot into blocks for the database. Bytes that do not fill a block wait in memory.

class SnapshotBuffer {
  /** The number of the snapshot's blocks. */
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

  /** Adds bytes. Returns the statements that write the blocks which are full now. */
  push(bytes: Uint8Array): ReadonlyArray<Statement> {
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

/** A snapshot and the number of its blocks. The number is 0 if it has no blocks. */
export interface Current {
  readonly snapshot: Log.Snapshot
  readonly number: number
}

/** A complete snapshot that may become current. */
interface Complete extends SnapshotTaken {
  readonly index: LogPosition.Index
  readonly number: number
}

/** How many blocks are written in one transaction. */
const batch = 4

const isWhole = (taken: SnapshotTaken, { checksum, size }: Log.Snapshot): boolean =>
  taken.size === size && taken.checksum === checksum

export class SnapshotBlocks {
  readonly #database: Database
  #newest: number
  #counting: Current | undefined
  /** The snapshot that is being taken. There is one at a time. */
  #draft: SnapshotBuffer | undefined
  #taken: Complete | undefined
  #receiving: { readonly snapshot: Log.Snapshot; readonly draft: SnapshotBuffer } | undefined
  /** The numbers of the snapshots that a running write makes current. */
  #reserved: Array<number> = []

  constructor(database: Database, newest: number, counting: Current | undefined) {
    this.#database = database
    this.#newest = newest
    this.#counting = counting
  }

  /** The numbers of all snapshots whose blocks are needed. */
  get numbers(): ReadonlyArray<number> {
    const all = [this.#counting, this.#draft, this.#taken, this.#receiving?.draft]
    return [...this.#reserved, ...all.flatMap((each) => (each === undefined ? [] : [each.number]))]
  }

  take<E>(
    index: LogPosition.Index,
    bytes: Stream.Stream<Uint8Array, E>
  ): Effect.Effect<SnapshotTaken, StorageError | E> {
    const taking = Effect.gen({ self: this }, function*() {
      const draft = this.#newBuffer()
      this.#draft = draft
      let full: Array<Statement> = []
      const write = Effect.suspend(() => {
        const written = full
        full = []
        return this.#database.run("take a snapshot", written)
      })
      yield* Stream.runForEach(bytes, (piece) => {
        full.push(...draft.push(piece))
        return full.length < batch ? Effect.void : write
      })
      full.push(...draft.takeLastBlock())
      yield* write
      this.#taken = { ...draft.taken, index, number: draft.number }
      return draft.taken
    })
    return taking.pipe(
      Effect.ensuring(Effect.sync(() => {
        this.#draft = undefined
      }))
    )
  }

  /**
   * Adds a piece. Returns the statements that write it. A piece that does not follow the last one is a programming
   * error.
   */
  receive({ bytes, offset, snapshot }: SnapshotChunk): ReadonlyArray<Statement> {
    if (offset === 0) this.#receiving = { snapshot, draft: this.#newBuffer() }
    const receiving = this.#receiving
    const isNext = receiving !== undefined && Log.isSameSnapshot(receiving.snapshot, snapshot)
      && receiving.draft.taken.size === offset
    if (!isNext) throw new Error(`a chunk at ${offset} does not follow what was received`)
    return receiving.draft.push(bytes)
  }

  /**
   * Finds a snapshot that a write names, and the statements for its last block. Undefined if it is missing or
   * incomplete.
   */
  prepareCurrent(snapshot: Log.Snapshot): (Current & { readonly rest: ReadonlyArray<Statement> }) | undefined {
    const [counting, taken, receiving] = [this.#counting, this.#taken, this.#receiving]
    if (snapshot.size === 0 && snapshot.checksum === 0) return { snapshot, number: 0, rest: [] }
    if (taken?.index === snapshot.index && isWhole(taken, snapshot)) {
      this.#taken = undefined
      this.#reserved.push(taken.number)
      return { snapshot, number: taken.number, rest: [] }
    }
    if (receiving !== undefined && Log.isSameSnapshot(receiving.snapshot, snapshot)) {
      this.#receiving = undefined
      if (!isWhole(receiving.draft.taken, snapshot)) return undefined
      this.#reserved.push(receiving.draft.number)
      return { snapshot, number: receiving.draft.number, rest: receiving.draft.takeLastBlock() }
    }
    return counting !== undefined && Log.isSameSnapshot(counting.snapshot, snapshot)
      ? { ...counting, rest: [] }
      : undefined
  }

  /** Makes the snapshot current. Other snapshots of the same or an earlier entry can no longer become current. */
  makeCurrent(counting: Current): void {
    const { index } = counting.snapshot
    this.#counting = counting
    this.#reserved = []
    if (this.#taken !== undefined && this.#taken.index <= index) this.#taken = undefined
    if (this.#receiving !== undefined && this.#receiving.snapshot.index <= index) this.#receiving = undefined
  }

  read(snapshot: Log.Snapshot, offset: number, length: number): Effect.Effect<Uint8Array, StorageError> {
    return Effect.gen({ self: this }, function*() {
      const counting = this.#counting
      if (
        counting === undefined || !Log.isSameSnapshot(counting.snapshot, snapshot) || offset + length > snapshot.size
      ) {
        const detail = `bytes ${offset} to ${offset + length} of the snapshot at ${snapshot.index} are not there`
        return yield* failed("read", this.#database.path, new Error(detail))
      }
      const result = new Uint8Array(length)
      if (length === 0) return result
      const first = Math.floor(offset / Tables.blockSize)
      const last = Math.floor((offset + length - 1) / Tables.blockSize)
      const [rows = []] = yield* this.#database.run("read", [Tables.findBlocks(counting.number, first, last)])
      for (let place = first; place <= last; place++) {
        const row = rows[place - first]
        const block = Tables.blockIn(row, counting.number, place)
        const start = place * Tables.blockSize
        const isComplete = block?.length === Math.min(Tables.blockSize, snapshot.size - start)
        if (block === undefined || !isComplete) {
          return yield* corruptRow(this.#database, "blocks", row, "a block of the snapshot is damaged")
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

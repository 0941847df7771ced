/**
 * Makes logs in memory for tests that damage them. Each log knows where its records are, and which state is correct
 * after each of them.
 */
import { Effect, Exit, Scope } from "effect"
import type { State } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import * as Recovery from "effect-raft/Recovery"
import type { StorageWrite } from "effect-raft/Storage"
import type { Chance } from "../../raft/test/Chance.ts"
import { failed, type File } from "../src/internal/disk/file.ts"
import * as LogRecovery from "../src/internal/wal/logRecovery.ts"
import type { Segment } from "../src/internal/wal/segment.ts"
import * as SegmentHeader from "../src/internal/wal/segmentHeader.ts"
import * as WalRecord from "../src/internal/wal/walRecord.ts"
import { boundaryAt } from "./LongLife.ts"
import { identity, write } from "./workload.ts"

export interface Placed {
  readonly offset: number
  readonly end: number
  /** The number of the batch that contains the record. */
  readonly batch: number
}

export interface LogFile {
  readonly sequence: number
  readonly bytes: Buffer
  readonly records: ReadonlyArray<Placed>
  /** The number of writes in earlier files. */
  readonly before: number
}

export interface FuzzedLog {
  readonly files: ReadonlyArray<LogFile>
  /** The correct states after no write, after one, after two, and so on. */
  readonly states: ReadonlyArray<string>
}

const header = Buffer.from(SegmentHeader.encode(identity) ?? [])
export const seed = SegmentHeader.seedOf(header)

/** Shows the parts of a state in which states can differ. */
export const print = ({ hardState, log }: State.Recovered): string =>
  `${hardState.term} ${hardState.votedFor} ${log.boundary.index} ${log.last} ${
    log.runs.map(({ start, term }) => `${start}:${term}`).join()
  }`

const payload = (chance: Chance): Uint8Array => {
  // Without zeros, so that no sector looks as if it were missing.
  const bytes = new Uint8Array(chance.pick([0, 3, 20, 90, 700]))
  return bytes.fill(chance.between(1, 256))
}

/** A random write that fits the state. */
const next = (chance: Chance, { hardState, log }: State.Recovered): StorageWrite => {
  const kind = chance.between(0, 8)
  if (kind === 0) return write({ hardState: { term: hardState.term + 1, votedFor: chance.pick(["n1", "n2"]) } })
  const cut = kind === 1 && log.last > log.boundary.index ? log.last - 1 : undefined
  const first = (cut ?? log.last) + 1
  const payloads = Array.from({ length: chance.between(1, 4) }, () => payload(chance))
  return write({ truncateAfter: cut, entries: Entries.commands(first, hardState.term, payloads) })
}

/** Makes a log with `batches` batches, in one file or in two. */
export const make = (chance: Chance, batches: number, isSplit: boolean): FuzzedLog => {
  const hardState = { term: 1, votedFor: "n1" }
  // A membership takes long to decode, so only some logs begin with one.
  const first = isSplit ? write({ hardState, boundary: boundaryAt(0, 0) }) : write({ hardState })
  let recovered = Recovery.after(Recovery.fresh, first)
  const states = [print(Recovery.fresh)]
  const files: Array<LogFile> = []
  let pieces: Array<Uint8Array> = [header]
  let records: Array<Placed> = []
  let [sequence, firstSequence, before, end] = [1, 1, 0, header.length]
  const add = (record: Uint8Array, batch: number) => {
    records.push({ offset: end, end: end + record.length, batch })
    pieces.push(record)
    end += record.length
    sequence++
  }
  const close = () => files.push({ sequence: firstSequence, bytes: Buffer.concat(pieces), records, before })
  for (let batch = 0; batch < batches; batch++) {
    if (isSplit && batch === batches >> 1) {
      close()
      ;[pieces, records, firstSequence, before, end] = [[header], [], sequence, states.length - 1, header.length]
      add(WalRecord.encodeCheckpoint(seed, sequence, recovered), batch)
    }
    const count = chance.between(1, 4)
    for (let place = 0; place < count; place++) {
      const each = states.length === 1 ? first : next(chance, recovered)
      recovered = Recovery.after(recovered, each)
      states.push(print(recovered))
      add(Buffer.concat(WalRecord.encode(seed, sequence, place, each, Recovery.reachOf(recovered)).pieces), batch)
    }
  }
  close()
  return { files, states }
}

const unused = failed("write", "memory", new Error("nothing is written"))

/** A file that can only be read. A read above the limits fails the test. */
const fileOf = (bytes: Buffer, largest: number): File => {
  return {
    path: "memory",
    size: Effect.succeed(bytes.length),
    read: (buffer, position) => {
      if (buffer.length > largest) return Effect.die(new Error(`${buffer.length} bytes at once`))
      return Effect.succeed(bytes.copy(buffer, 0, Math.min(position, bytes.length)))
    },
    write: () => Effect.fail(unused),
    truncate: () => Effect.fail(unused),
    syncData: Effect.fail(unused),
    sync: Effect.fail(unused),
    onEventLoop: undefined
  }
}

const scope = Scope.makeUnsafe()
const options = { maxRecordBytes: 16_384, scanBytes: 4096 }

export interface Outcome {
  /** The state that was found, and whether damage was reported. The state is undefined if the log was refused. */
  readonly found: string | undefined
  readonly isDamaged: boolean
}

/**
 * Reads the files as the storage does when it is opened. Throws unless it succeeds or refuses the log with a typed
 * error.
 */
export const readBack = (files: ReadonlyArray<{ readonly sequence: number; readonly bytes: Buffer }>): Outcome => {
  const refused = { found: undefined, isDamaged: true }
  const segments: Array<Segment> = []
  for (const { bytes, sequence } of files) {
    const decoded = SegmentHeader.decode(bytes.subarray(0, SegmentHeader.maxSize))
    if (decoded._tag !== "Header") return refused
    const file = fileOf(bytes, Math.max(options.maxRecordBytes, 64 * 1024))
    segments.push({ sequence, file, header: decoded.header, scope, readers: 0, isRetired: false })
  }
  const reading = Effect.gen(function*() {
    const there = yield* LogRecovery.recover(options, segments)
    const damaged = yield* LogRecovery.damageIn(there, undefined, options)
    return { found: print(there.recovered), isDamaged: damaged !== undefined }
  })
  const exit = Effect.runSyncExit(reading)
  if (Exit.isSuccess(exit)) return exit.value
  const [reason] = exit.cause.reasons
  if (reason?._tag === "Fail" && reason.error.reason._tag === "Corrupt") return refused
  throw new Error(`neither read nor refused: ${exit.cause}`)
}

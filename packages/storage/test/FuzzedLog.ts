/** Generates in-memory logs for corruption tests, with the offset of each record and the expected state after it. */
import { Effect, Exit, Scope } from "effect"
import type { State } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import * as Recovery from "effect-raft/Recovery"
import type { StorageWrite } from "effect-raft/Storage"
import type { SeededRandom } from "../../../test/fixtures/SeededRandom.ts"
import { failed, type File } from "../src/internal/disk/file.ts"
import * as LogRecovery from "../src/internal/wal/logRecovery.ts"
import type { Segment } from "../src/internal/wal/segment.ts"
import * as SegmentHeader from "../src/internal/wal/segmentHeader.ts"
import * as WalRecord from "../src/internal/wal/walRecord.ts"
import { boundaryAt } from "./LongWorkload.ts"
import { identity, write } from "./workload.ts"

export interface Placed {
  readonly offset: number
  readonly end: number
  /** The index of the batch that contains the record. */
  readonly batch: number
}

export interface LogFile {
  readonly sequence: number
  readonly bytes: Buffer
  readonly records: ReadonlyArray<Placed>
  /** The number of writes in earlier segments. */
  readonly before: number
}

export interface FuzzedLog {
  readonly files: ReadonlyArray<LogFile>
  /** The expected state after each number of writes, starting at zero. */
  readonly states: ReadonlyArray<string>
}

const header = Buffer.from(SegmentHeader.encode(identity) ?? [])
export const seed = SegmentHeader.seedOf(header)

/** Formats the parts of a state that the tests compare. */
export const print = ({ hardState, log }: State.Recovered): string =>
  `${hardState.term} ${hardState.votedFor} ${log.boundary.index} ${log.last} ${
    log.runs.map(({ start, term }) => `${start}:${term}`).join()
  }`

const payload = (random: SeededRandom): Uint8Array => {
  // Avoid zeros, so that no sector appears unwritten.
  const bytes = new Uint8Array(random.pick([0, 3, 20, 90, 700]))
  return bytes.fill(random.between(1, 256))
}

/** Generates a random write that is consistent with the state. */
const next = (random: SeededRandom, { hardState, log }: State.Recovered): StorageWrite => {
  const kind = random.between(0, 8)
  if (kind === 0) return write({ hardState: { term: hardState.term + 1, votedFor: random.pick(["n1", "n2"]) } })
  const cut = kind === 1 && log.last > log.boundary.index ? log.last - 1 : undefined
  const first = (cut ?? log.last) + 1
  const payloads = Array.from({ length: random.between(1, 4) }, () => payload(random))
  return write({ truncateAfter: cut, entries: Entries.commands(first, hardState.term, payloads) })
}

/** Generates a log with `batches` batches, in one or two segments. */
export const make = (random: SeededRandom, batches: number, isSplit: boolean): FuzzedLog => {
  const hardState = { term: 1, votedFor: "n1" }
  // Decoding a membership is slow, so only some logs start with one.
  const first = isSplit ? write({ hardState, boundary: boundaryAt(0, 0) }) : write({ hardState })
  let recovered = Recovery.after(Recovery.fresh, first)
  const states = [print(Recovery.fresh)]
  const files: Array<LogFile> = []
  let buffers: Array<Uint8Array> = [header]
  let records: Array<Placed> = []
  let [sequence, firstSequence, before, end] = [1, 1, 0, header.length]
  const add = (record: Uint8Array, batch: number) => {
    records.push({ offset: end, end: end + record.length, batch })
    buffers.push(record)
    end += record.length
    sequence++
  }
  const close = () => files.push({ sequence: firstSequence, bytes: Buffer.concat(buffers), records, before })
  for (let batch = 0; batch < batches; batch++) {
    if (isSplit && batch === batches >> 1) {
      close()
      ;[buffers, records, firstSequence, before, end] = [[header], [], sequence, states.length - 1, header.length]
      add(WalRecord.encodeCheckpoint(seed, sequence, recovered), batch)
    }
    const count = random.between(1, 4)
    for (let batchPosition = 0; batchPosition < count; batchPosition++) {
      const each = states.length === 1 ? first : next(random, recovered)
      recovered = Recovery.after(recovered, each)
      states.push(print(recovered))
      add(
        Buffer.concat(WalRecord.encode(seed, sequence, batchPosition, each, Recovery.reachOf(recovered)).buffers),
        batch
      )
    }
  }
  close()
  return { files, states }
}

const unused = failed("write", "memory", new Error("the file is read-only"))

/** A read-only file. An oversized read fails the test. */
const fileOf = (bytes: Buffer, largest: number): File => {
  return {
    path: "memory",
    size: Effect.succeed(bytes.length),
    read: (buffer, position) => {
      if (buffer.length > largest) return Effect.die(new Error(`oversized read of ${buffer.length} bytes`))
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
  /** The recovered state, and whether corruption was reported. The state is undefined if the log was rejected. */
  readonly found: string | undefined
  readonly isDamaged: boolean
}

/** Recovers the segments as `open` does. Throws unless recovery succeeds or fails with a typed error. */
export const readBack = (files: ReadonlyArray<{ readonly sequence: number; readonly bytes: Buffer }>): Outcome => {
  const rejected = { found: undefined, isDamaged: true }
  const segments: Array<Segment> = []
  for (const { bytes, sequence } of files) {
    const decoded = SegmentHeader.decode(bytes.subarray(0, SegmentHeader.maxSize))
    if (decoded._tag !== "Header") return rejected
    const file = fileOf(bytes, Math.max(options.maxRecordBytes, 64 * 1024))
    segments.push({ sequence, file, header: decoded.header, scope, readers: 0, isRetired: false })
  }
  const reading = Effect.gen(function*() {
    const recovery = yield* LogRecovery.recover(options, segments)
    const damaged = yield* LogRecovery.damageIn(recovery, undefined, options)
    return { found: print(recovery.recovered), isDamaged: damaged !== undefined }
  })
  const exit = Effect.runSyncExit(reading)
  if (Exit.isSuccess(exit)) return exit.value
  const [reason] = exit.cause.reasons
  if (reason?._tag === "Fail" && reason.error.reason._tag === "Corrupt") return rejected
  throw new Error(`neither recovered nor rejected: ${exit.cause}`)
}

import { assert, describe, it } from "@effect/vitest"
import { crc32 } from "node:zlib"
import { SeededRandom } from "../../../../../test/fixtures/SeededRandom.ts"
import * as Seeds from "../../../../../test/fixtures/Seeds.ts"
import * as WalRecord from "../../../src/internal/wal/walRecord.ts"
import { type FuzzedLog, type LogFile, make, readBack, seed as fileSeed } from "../../FuzzedLog.ts"
import { headerSize } from "../../workload.ts"

const sector = 512

/** The number of inputs generated from each log. */
const perLog = 50

/** Runs `input` this many times, on a series of logs. Every eighth log has two segments. */
const fuzz = (inputs: number, input: (random: SeededRandom, log: FuzzedLog) => void): void => {
  const { stackTraceLimit } = Error
  for (let round = 0; round < inputs / perLog; round++) {
    const seed = Seeds.first * 1_000_003 + round
    const random = new SeededRandom(seed)
    const log = make(random, random.between(2, 7), round % 8 === 0)
    try {
      // Most inputs are rejected, and errors are much cheaper without a stack trace.
      Error.stackTraceLimit = 0
      for (let count = 0; count < perLog; count++) input(random, log)
    } catch (cause) {
      throw new Error(`log ${round} of SEED=${Seeds.first}`, { cause })
    } finally {
      Error.stackTraceLimit = stackTraceLimit
    }
  }
}

const lastOf = (log: FuzzedLog): LogFile => log.files.at(-1) ?? assert.fail()

const isCheckpoint = (file: LogFile, recordIndex: number) => file.sequence > 1 && recordIndex === 0

/** The number of writes that end before `offset`. */
const wholeBefore = (file: LogFile, offset: number): number =>
  file.before + file.records.filter(({ end }, recordIndex) => end <= offset && !isCheckpoint(file, recordIndex)).length

/** The first offset at which the file differs from the original, ignoring trailing zeros in the last segment. */
const firstChange = (log: FuzzedLog, { bytes }: LogFile, changed: Buffer, from: number): number | undefined => {
  const isLast = bytes === lastOf(log).bytes
  const end = Math.max(bytes.length, changed.length)
  for (let at = from; at < end; at++) {
    if (isLast ? (bytes[at] ?? 0) !== (changed[at] ?? 0) : bytes[at] !== changed[at]) return at
  }
  return undefined
}

/** Whether the rest of the log proves that data after `offset` was durable. */
const isProven = (log: FuzzedLog, file: LogFile, changed: Buffer, offset: number): boolean => {
  if (file !== lastOf(log)) return true
  const lost = file.records.find(({ end }) => end > offset)
  return lost !== undefined &&
    file.records.some((each) =>
      each.batch > lost.batch &&
      file.bytes.subarray(each.offset, each.end).equals(changed.subarray(each.offset, each.end))
    )
}

const readWith = (log: FuzzedLog, file: LogFile, bytes: Buffer) =>
  readBack(log.files.map((each) => (each === file ? { sequence: file.sequence, bytes } : each)))

/** Asserts that the state before the first change is recovered, and that any loss of durable data is reported. */
const assertRecovery = (log: FuzzedLog, file: LogFile, changed: Buffer, from: number): void => {
  const outcome = readWith(log, file, changed)
  const change = firstChange(log, file, changed, from)
  const everything = log.states.at(-1)
  if (change === undefined) return assert.deepStrictEqual(outcome, { found: everything, isDamaged: false })
  if (outcome.found === undefined) return
  // The rest of the header is padding.
  if (change < headerSize) return assert.deepStrictEqual(outcome, { found: everything, isDamaged: false })
  if (outcome.found !== log.states[wholeBefore(file, change)]) assert.fail(`byte ${change}: found ${outcome.found}`)
  if (!outcome.isDamaged && isProven(log, file, changed, change)) {
    assert.fail(`byte ${change}: the loss was not reported`)
  }
}

const edgeBytes = [0, 1, 0x7f, 0x80, 0xed, 0xef, 0xff]

/** Corrupts the file after its header. Returns the result and the first offset that may differ. */
const damage = (random: SeededRandom, log: FuzzedLog, file: LogFile): readonly [changed: Buffer, from: number] => {
  const { bytes, records } = file
  const at = random.between(headerSize, bytes.length)
  const [one, other] = [random.pick(records), random.pick(records)]
  const changed = Buffer.from(bytes)
  switch (random.between(0, 9)) {
    case 0:
      changed[at] = random.pick(edgeBytes)
      return [changed, at]
    case 1:
      changed[at] = (changed[at] ?? 0) ^ (1 << random.between(0, 8))
      return [changed, at]
    case 2:
      return [changed.fill(0, at, Math.min(bytes.length, at + random.pick([1, 8, 100, sector, 4096]))), at]
    case 3:
      return [changed.subarray(0, at), at]
    case 4:
      return [Buffer.concat([changed, Buffer.alloc(random.between(1, 5000), random.pick(edgeBytes))]), bytes.length]
    case 5:
      // Overwrites a record, or part of one, with another.
      bytes.copy(changed, other.offset, one.offset, one.end)
      return [changed, other.offset]
    case 6:
      return [Buffer.concat([bytes.subarray(0, one.offset), bytes.subarray(one.end)]), one.offset]
    case 7:
      // Replaces the tail with the same records, checksummed as for another node.
      return [Buffer.concat([bytes.subarray(0, one.offset), foreign(log, one.offset, file)]), one.offset]
    default:
      changed[random.between(0, headerSize)] = random.between(0, 256)
      return [changed, 0]
  }
}

/** The records starting at `offset`, with checksums from another seed. */
const foreign = (log: FuzzedLog, offset: number, file: LogFile): Buffer => {
  assert.include(log.files, file)
  const records = file.records.filter((each) => each.offset >= offset)
  return Buffer.concat(
    records.map((each) => withChecksums(Buffer.from(file.bytes.subarray(each.offset, each.end)), fileSeed + 1))
  )
}

/** The record with recomputed checksums. */
const withChecksums = (record: Buffer, seed: number): Buffer => {
  const trailer = record.length - WalRecord.trailerSize
  record.writeUInt32LE(crc32(record.subarray(trailer, -5), seed), record.length - 5)
  record.writeUInt32LE(crc32(record.subarray(WalRecord.headerSize), seed), 24)
  record.writeUInt32LE(crc32(record.subarray(8, WalRecord.headerSize), seed), 4)
  return record
}

describe("a corrupt log", () => {
  it("is either rejected, or recovered up to the first corruption, which is reported", () => {
    fuzz(Seeds.amount(10_000, 150_000, 500), (random, log) => {
      const file = random.pick(log.files)
      const [changed, from] = damage(random, log, file)
      assertRecovery(log, file, changed, from)
    })
  })

  it("is recovered up to a torn write in its last batch, without reporting corruption", () => {
    fuzz(Seeds.amount(7_000, 100_000, 350), (random, log) => {
      const file = lastOf(log)
      const { batch } = file.records.at(-1) ?? assert.fail()
      const start = file.records.find((each) => each.batch === batch)?.offset ?? assert.fail()
      const isCheckpointLost = file.sequence > 1 && start === headerSize
      if (isCheckpointLost) return
      const end = file.bytes.length
      const changed = Buffer.concat([file.bytes, Buffer.alloc(random.pick([0, 1, 700, 5000]))])
      if (random.between(0, 2) === 0) changed.fill(0, random.between(start, end), end)
      else {
        for (let at = start; at < end; at += sector - at % sector) {
          if (random.between(0, 2) === 0) changed.fill(0, at, Math.min(end, at + sector - at % sector))
        }
      }
      const whole = wholeBefore(file, firstChange(log, file, changed, start) ?? end)
      const left = random.between(0, 4) === 0
        ? changed.subarray(0, changed.findLastIndex((byte) => byte !== 0) + 1)
        : changed
      const outcome = readWith(log, file, left)
      if (outcome.isDamaged || outcome.found !== log.states[whole]) {
        assert.deepStrictEqual(outcome, { found: log.states[whole], isDamaged: false })
      }
    })
  })

  it("is recovered or rejected if it has valid checksums and inconsistent contents", () => {
    fuzz(Seeds.amount(3_500, 50_000, 200), (random, log) => {
      const file = random.pick(log.files)
      const { end, offset } = random.pick(file.records)
      const changed = Buffer.from(file.bytes)
      withChecksums(garble(random, file.bytes.subarray(offset, end)), fileSeed).copy(changed, offset)
      const { found } = readWith(log, file, changed)
      if (found !== undefined) assert.notMatch(found, /NaN|Infinity/)
    })
  })
})

/** The record with one to four wrong numbers. */
const garble = (random: SeededRandom, record: Uint8Array): Buffer => {
  const changed = Buffer.from(record)
  for (let count = random.between(1, 4); count > 0; count--) {
    const at = random.between(8, changed.length)
    if (random.between(0, 2) === 0) changed[at] = random.pick(edgeBytes)
    else changed.writeUInt32LE(random.pick([0, 1, 0x7fff_ffff, 0xffff_ffff]), Math.min(at, changed.length - 4))
  }
  return changed
}

describe("a record body", () => {
  it("is either decoded to valid numbers or rejected", () => {
    let accepted = 0
    fuzz(Seeds.amount(50_000, 1_000_000, 2500), (random, log) => {
      const file = random.pick(log.files)
      const { end, offset } = random.pick(file.records)
      const body = garble(random, file.bytes.subarray(offset, end)).subarray(WalRecord.headerSize)
      const decoded = WalRecord.decodeBody(body)
      if (decoded?._tag !== "Write") return
      accepted++
      const { entries, hardState, truncateAfter } = decoded.write
      // Payloads are views and are not copied.
      if (entries !== undefined && entries.bytes.buffer !== body.buffer) assert.fail("payloads were copied")
      if (!Number.isSafeInteger(hardState?.term ?? 0) || !Number.isSafeInteger(truncateAfter ?? 0)) assert.fail()
    })
    assert.isAbove(accepted, 50)
  })
})

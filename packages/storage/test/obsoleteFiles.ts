/** Asserts that a directory has no obsolete files after a storage has opened it. */
import { assert } from "@effect/vitest"
import * as Entries from "effect-raft/Entries"
import * as Recovery from "effect-raft/Recovery"
import * as SegmentHeader from "../src/internal/wal/segmentHeader.ts"
import * as WalRecord from "../src/internal/wal/walRecord.ts"
import type { SimulatedDisk } from "./SimulatedDisk.ts"
import { written } from "./workload.ts"

/** The decoded record bodies of a segment. */
const bodiesIn = (bytes: Buffer): ReadonlyArray<WalRecord.Body> => {
  const decoded = SegmentHeader.decode(bytes)
  if (decoded._tag !== "Header") return assert.fail("no header")
  const { seed, size } = decoded.header
  const bodies: Array<WalRecord.Body> = []
  for (let at = size; at < bytes.length;) {
    const head = WalRecord.decodeHeader(seed, bytes.subarray(at))
    const start = at + WalRecord.headerSize
    const body = head && WalRecord.decodeBody(bytes.subarray(start, start + head.size))
    if (head === undefined || body === undefined) return assert.fail(`no record at ${at}`)
    bodies.push(body)
    at = start + head.size
  }
  return bodies
}

/**
 * Asserts that fully compacted segments, except the last, and snapshots that are not current have been removed or set
 * aside.
 */
export const assertClean = (disk: SimulatedDisk): void => {
  const logs = disk.names.filter((name) => name.endsWith(".wal"))
  const orphans = disk.names.filter((name) => name.endsWith(".orphaned"))
  const others = disk.names.filter((name) => !logs.includes(name) && !orphans.includes(name))
  assert.isAtMost(orphans.length, 1, "one crash leaves at most one snapshot ahead of the log")
  let recovered = Recovery.fresh
  const bodies = logs.map((name) => bodiesIn(written(disk.bytesOf(name))))
  for (const body of bodies.flat()) {
    recovered = body._tag === "Checkpoint" ? body.recovered : Recovery.after(recovered, body.write)
  }
  const isLive = (body: WalRecord.Body) =>
    body._tag === "Write" && body.write.entries !== undefined
    && Entries.last(body.write.entries) > recovered.log.boundary.index
  if (bodies.length > 1) assert.isTrue(bodies[0]?.some(isLive), `${logs[0]} is fully compacted but was not removed`)
  assert.strictEqual(others.length, (recovered.snapshot?.size ?? 0) > 0 ? 1 : 0, others.join())
}

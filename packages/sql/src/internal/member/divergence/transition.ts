/** Moves the cluster through the phases of a change of SQLite version. See `versionRecord.ts`. */
import type { Raft } from "effect-raft/Raft"
import * as Polling from "effect-raft/shared/Polling"
import type { RepairControl } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import { describe, isForeign, type Refusal } from "../../sqlite/versions/versionRecord.ts"
import { encodeV2 } from "../../statements/protocol/commandCodec.ts"
import type { ControlFields } from "../../statements/protocol/statement.ts"
import { votersIn } from "../versions/memberSupport.ts"
import { isMixed, versionsOf } from "../versions/sqliteVersions.ts"
import type { VersionGate } from "../versions/versionGate.ts"
import * as Voting from "../versions/voting.ts"
import * as RangeVerify from "./rangeVerify.ts"
import type { ScanProgress } from "./scanProgress.ts"

export interface Options {
  readonly raft: Pick<Raft["Service"], "peers" | "propose" | "read" | "snapshot" | "status">
  readonly gate: VersionGate
  readonly scans: RangeVerify.Options
  readonly progress: ScanProgress
  readonly control: () => RepairControl | undefined
}

/** The interval at which the members' versions are checked, in milliseconds. */
const pollInterval = 1000

/** The size of a range in a comparison of all rows. It is small, because a write and its votes each wait for one. */
const rangeBytes = 1024 * 1024

const enter = ({ gate, raft }: Options, phase: ControlFields["phase"]["phase"], since: number) =>
  raft.propose(encodeV2({ kind: "phase", phase, since, runtime: gate.own }))

/** Opens a transition if any member runs another version than the log names. Run it before each write. */
export const openIfDue = (options: Options): Effect.Effect<void> =>
  Effect.suspend(() => {
    const { gate: { own, record }, raft } = options
    if (record?.phase !== "settled") return Effect.void
    const open = () => Effect.ignore(enter(options, "opened", record.since))
    if (isForeign(record, own.sqlite) || record.unchecked > 0) return open()
    return Effect.flatMap(isMixed(raft, own.sqlite), (mixed) => mixed ? open() : Effect.void)
  })

/**
 * On the leader, compares all rows and enters the next phase. The first comparison checks the writes that an upgraded
 * member has missed while it was down. The last one checks virtual tables, whose written rows are not hashed.
 */
const advance = Effect.fnUntraced(function*(options: Options) {
  const { gate, progress, raft, scans } = options
  const { own, record } = gate
  if (record === undefined || record.phase === "settled") return
  const { id, leader, members } = yield* raft.status
  const others = yield* versionsOf(raft)
  const isUniform = others.every((each) => each === own.sqlite)
  // Ranges from a time of mixed versions do not count for the last comparison.
  const resumable = progress.select(`${record.since} ${record.phase} ${isUniform ? own.sqlite : "mixed"}`)
  if (leader !== id || record.phase === "verified" && !isUniform) return
  // Unchecked rows must not win the comparison only because the other members are down.
  const rivals = record.unchecked > 0 ? votersIn(members).filter((each) => each !== id) : []
  const isUnopposed = () => rivals.length > 0 && rivals.every((each) => gate.standings.get(each) === "silent")
  // The next leader continues the scan.
  const deposed = Effect.repeat(Effect.delay(raft.status, pollInterval / 10), { until: ({ leader }) => leader !== id })
  const scan = Effect.raceFirst(
    Effect.as(Effect.raceFirst(gate.until(isUnopposed), deposed), false),
    Effect.as(RangeVerify.scan(scans, rangeBytes, resumable), true)
  )
  if (others.length > 0 && !(yield* scan)) return
  if (!(yield* Voting.awaitVerdict(gate))) return
  yield* enter(options, isUniform ? "settled" : "verified", record.since)
  yield* Effect.logInfo(
    isUniform
      ? `all members run ${describe(own)}`
      : "each write is checked until all members are connected and run the same SQLite version"
  )
})

/** Takes a snapshot when a transition opens or settles, so that a rebuild needs no entry of the previous version. */
const snapshotEachChange = Effect.fnUntraced(function*({ gate, raft }: Options) {
  for (let covered = 0;;) {
    yield* gate.until(() => {
      const { decided = 0, since = 0 } = gate.record ?? {}
      return since > covered && decided >= since && gate.refusal === undefined
    })
    const since = gate.record?.since ?? 0
    if ((yield* raft.status).snapshot < since) yield* Effect.ignore(raft.snapshot)
    covered = (yield* raft.status).snapshot
    if (covered < since) yield* Effect.sleep(pollInterval)
  }
})

/** Rebuilds the database after a refusal. The backoff of rebuilds starts anew whenever a member changes its version. */
const rebuildAfterRefusal = Effect.fnUntraced(function*({ control, gate, raft }: Options) {
  let requested: Refusal | undefined
  for (let known = "";; yield* Effect.sleep(pollInterval / 10)) {
    yield* gate.until(() => gate.refusal !== undefined)
    const others = yield* versionsOf(raft)
    const { refusal } = gate
    if (refusal === undefined || others.length === 0) continue
    if (refusal !== requested) control()?.rebuild(gate.explain(refusal))
    if (others.join() !== known) control()?.retryRebuild?.()
    requested = refusal
    known = others.join()
  }
})

export const run = (options: Options): Effect.Effect<unknown> => {
  const { gate, raft } = options
  const step = Effect.ignoreCause(Effect.andThen(openIfDue(options), advance(options)))
  const phases = Effect.andThen(
    gate.until(() => gate.record !== undefined),
    Effect.forever(Effect.andThen(step, Polling.sleep(pollInterval)))
  )
  return Effect.all([phases, Voting.run(gate, raft), snapshotEachChange(options), rebuildAfterRefusal(options)], {
    concurrency: "unbounded"
  }).pipe(Effect.onInterrupt(() => Voting.leave(gate, raft)))
}

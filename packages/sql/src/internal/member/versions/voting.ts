/**
 * Votes on results during a transition between SQLite versions, and holds replies back until their verdict. See
 * `versionRecord.ts`. The timeouts only prefer the majority's result: safety does not depend on them.
 */
import type { Raft } from "effect-raft/Raft"
import * as Platform from "effect-raft/shared/Platform"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { type Ballot, isInTransition } from "../../sqlite/versions/versionRecord.ts"
import { encodeV2 } from "../../statements/protocol/commandCodec.ts"
import { votersIn } from "./memberSupport.ts"
import type { VersionGate } from "./versionGate.ts"

type Node = Pick<Raft["Service"], "propose" | "status">

/** How long a member waits for the others before it counts them as silent, in milliseconds. */
const ballotTimeout = 500
const uncheckedTimeout = 2000

const retryDelay = 100

const uncheckedWarning = "this node has recomputed writes of another SQLite version, and keeps its results, because " +
  "it is the only voter with a database. Values may differ from those acknowledged"

export const unconfirmedReason = "this node has recomputed writes of another SQLite version, and waits until " +
  "another member confirms them. Start every member that is down or blocked. If none can confirm them, rebuild a " +
  `member's database with the previous Node version, and with ${Platform.releaseForOldNode} if that is older than 26.15. ` +
  "To accept this node's values instead, remove the other members"

/** Whether no verdict has covered the outcomes of the `unchecked` writes yet. Transactions may then be missing. */
export const isUnconfirmed = ({ record }: VersionGate): boolean =>
  record !== undefined && record.unchecked > record.decided

/** Whether a result that the database computes now needs a verdict. */
export const needsVerdict = ({ record }: VersionGate): boolean =>
  record !== undefined && Math.max(record.last, record.unchecked) > record.decided

/** Waits for the verdict on all commands so far. Returns false if this member's state has lost or was replaced. */
export const awaitVerdict = (gate: VersionGate): Effect.Effect<boolean> => {
  const { generation } = gate
  const index = Math.max(gate.record?.last ?? 0, gate.record?.unchecked ?? 0)
  const isValid = () => gate.generation === generation && gate.refusal === undefined
  return Effect.map(gate.until(() => !isValid() || (gate.record?.decided ?? 0) >= index), isValid)
}

/**
 * How many equal votes this member requires, or 0 if it must abstain. A member with `unchecked` writes abstains until
 * an operator has removed all others, because another member may have acknowledged a different result.
 */
const neededBy = (gate: VersionGate, others: ReadonlyArray<string>): number => {
  if ((gate.record?.uncheckedFrom ?? 0) > 0) return others.length === 0 ? 1 : 0
  const voting = others.filter((each) => !gate.standings.has(each)).length
  return 1 + Math.min(voting, Math.floor((others.length + 1) / 2))
}

/** Tells the other members not to wait for the votes of this member, which is shutting down. */
export const leave = Effect.fnUntraced(function*(gate: VersionGate, raft: Node) {
  if (!isInTransition(gate.record)) return
  const vote = { index: 0, hash: "", needed: 0, uncheckedFrom: 0, member: (yield* raft.status).id, runtime: gate.own }
  yield* Effect.ignore(Effect.timeout(raft.propose(encodeV2({ kind: "vote", ...vote })), ballotTimeout))
})

export const run = (gate: VersionGate, raft: Node) => {
  let warned = ""
  const warn = (line: string) => line === warned ? Effect.void : Effect.logWarning(warned = line)
  const takePart = Effect.fnUntraced(function*({ hash, index }: Ballot, uncheckedFrom: number) {
    const { id, members } = yield* raft.status
    const voters = votersIn(members)
    if (!voters.includes(id)) return yield* Effect.sleep(ballotTimeout)
    const others = voters.filter((each) => each !== id)
    const needed = neededBy(gate, others)
    if (needed > 0 && uncheckedFrom > 0) yield* warn(uncheckedWarning)
    // The proposal returns once this member has caught up, so the timeout covers neither a replay nor an election.
    yield* raft.propose(encodeV2({ kind: "vote", index, hash, needed, uncheckedFrom, member: id, runtime: gate.own }))
    const changed = gate.until(() =>
      gate.refusal !== undefined || gate.record?.ballot?.hash !== hash || neededBy(gate, others) !== needed
    )
    if (Option.isSome(yield* Effect.timeoutOption(changed, needed > 0 ? ballotTimeout : uncheckedTimeout))) return
    if (isUnconfirmed(gate)) return yield* warn(unconfirmedReason)
    if (needed === 0 && others.every((each) => gate.standings.has(each))) yield* warn(unconfirmedReason)
    for (const each of others) gate.standings.set(each, "silent")
  })
  return Effect.forever(Effect.gen(function*() {
    yield* gate.until(() => gate.refusal === undefined && gate.record?.ballot !== undefined)
    const { ballot, uncheckedFrom = 0 } = gate.record ?? {}
    if (ballot !== undefined) yield* Effect.catch(takePart(ballot, uncheckedFrom), () => Effect.sleep(retryDelay))
  }))
}

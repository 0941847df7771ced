/**
 * Votes on results during a transition between SQLite versions, and holds replies back until their verdict. See
 * `versionRecord.ts`. The timeouts only prefer the majority's result: safety does not depend on them.
 */
import type { Raft } from "effect-raft/Raft"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { encodeV2 } from "../protocol/commandCodec.ts"
import type { VersionGate } from "./versionGate.ts"
import type { Ballot } from "./versionRecord.ts"

/**
 * How long a member waits for a majority before its vote decides alone, in milliseconds. A member with `unchecked`
 * writes abstains, and waits longer, because the other members may have acknowledged other results for those writes.
 */
const [ballotTimeout, uncheckedTimeout] = [500, 2000] as const

const retryDelay = 100

const uncheckedWarning = "this node has applied entries that another SQLite version wrote, and no other member has " +
  "confirmed the results. Computed values, such as the digits of a real number, may differ from those acknowledged"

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

export const run = (gate: VersionGate, raft: Pick<Raft["Service"], "propose" | "read" | "status">) => {
  /** The `unchecked` index for which this member has stopped abstaining. */
  let accepted = 0
  const takePart = Effect.fnUntraced(function*({ hash, index }: Ballot, unchecked: number) {
    const { id, members } = yield* raft.status
    const voters = members.filter(({ isWitness, role }) => isWitness !== true && role !== "learner").map(({ id }) => id)
    const isOver = () => gate.refusal !== undefined || gate.record?.ballot?.hash !== hash
    const vote = (needed: number) =>
      raft.propose(encodeV2({ kind: "vote", index, hash, needed, member: id, runtime: gate.own }))
    const abstains = unchecked > accepted || !voters.includes(id)
    const present = voters.filter((each) => !gate.silent.has(each)).length
    // Either request returns once this member has caught up, so the timeout covers neither a replay nor an election.
    yield* abstains ? raft.read(undefined, {}) : vote(Math.min(present, Math.floor(voters.length / 2) + 1))
    const timeout = voters.every((each) => each === id) ? 0 : abstains ? uncheckedTimeout : ballotTimeout
    if (Option.isSome(yield* Effect.timeoutOption(gate.until(isOver), timeout)) || !voters.includes(id)) return
    if (abstains) yield* Effect.logWarning(uncheckedWarning)
    accepted = unchecked
    for (const each of voters) if (each !== id) gate.silent.add(each)
    yield* vote(1)
  })
  return Effect.forever(Effect.gen(function*() {
    yield* gate.until(() => gate.refusal === undefined && gate.record?.ballot !== undefined)
    const { ballot, unchecked = 0 } = gate.record ?? {}
    if (ballot !== undefined) yield* Effect.catch(takePart(ballot, unchecked), () => Effect.sleep(retryDelay))
  }))
}

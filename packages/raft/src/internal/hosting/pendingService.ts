/** Fails calls that wait for an entry, such as the one that enables a service, if this node will not apply it. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Raft, RaftStatus } from "../../Raft.ts"
import { Busy, NotLeader } from "../../RaftError.ts"
import { MissingService } from "../../shared/MissingService.ts"
import type { OtherMember } from "../../StateMachine.ts"
import type { Diagnosis } from "../service/upgrade/missingService.ts"

/** The retry delay suggested to callers, in milliseconds. */
const retryAfter = 1000

/** Returns why the service must wait for this member; undefined if the member's peer metadata shows no cause. */
type Diagnose = (member: OtherMember) => Diagnosis | undefined

/** A blocked node does not apply the entry that enables the service, so waiting does not help. */
const failIfBlocked = (raft: Raft["Service"]) =>
  Effect.flatMap(
    raft.explain(),
    ({ blocked }) =>
      typeof blocked === "string"
        ? Effect.fail(new Busy({ kind: "Blocked", retryAfter, reason: blocked }))
        : Effect.void
  )

/** A witness applies no entries, so a wait for an entry would never end. */
const failIfWitness = ({ id, leader, members }: RaftStatus) =>
  members.some((member) => member.id === id && member.isWitness === true)
    ? Effect.fail(new NotLeader({ leader }))
    : Effect.void

/** Fails `stream` on a witness, including a node that joins the cluster as a witness after the stream has started. */
export const failOnWitness = <A, E>(
  raft: Raft["Service"],
  stream: Stream.Stream<A, E>
): Stream.Stream<A, E | NotLeader> =>
  Stream.unwrap(Effect.gen(function*() {
    const status = yield* raft.status
    yield* failIfWitness(status)
    // Optimization: a member cannot be converted to a witness.
    if (status.members.some(({ id }) => id === status.id)) return stream
    const joined = Stream.runForEach(raft.changes, failIfWitness)
    return Stream.interruptWhen(stream, Effect.andThen(joined, Effect.never))
  }))

/**
 * Fails with `Busy` after `millis`, or immediately on a witness or a blocked node. After a timeout, the error's
 * `reason` is `summary`, followed by the members that cause the delay.
 */
export const failAfter = Effect.fnUntraced(
  function*(raft: Raft["Service"], millis: number, summary: () => string, diagnose?: Diagnose) {
    yield* failIfWitness(yield* raft.status)
    yield* failIfBlocked(raft)
    yield* Effect.sleep(millis)
    yield* failIfBlocked(raft)
    const { id, members } = yield* raft.status
    const peers = yield* raft.peers
    const others = members.filter((member) => member.id !== id && member.isWitness !== true)
    const causes = others.flatMap<Diagnosis>((member) => {
      const peer = peers.find((each) => each.id === member.id)
      return peer === undefined ? { reason: `${member.id} is not connected` } : diagnose?.(peer) ?? []
    })
    const reason = causes.length === 0 ? summary() : `${summary()}: ${causes.map((cause) => cause.reason).join("; ")}`
    const Pending = causes.some(({ isMissing }) => isMissing) ? MissingService : Busy
    return yield* Effect.fail<Busy>(new Pending({ kind: "ServicePending", retryAfter, reason }))
  }
)

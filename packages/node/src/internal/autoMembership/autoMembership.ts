/** Runs the two loops of `RAFT_AUTO_MEMBERSHIP` on a node, and decides when its application may start. */
import * as Raft from "effect-raft/Raft"
import { predecessorsOf } from "effect-raft/shared/PeerList"
import * as Polling from "effect-raft/shared/Polling"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as JoinAttempt from "./joinAttempt.ts"
import { delayAfter, describe, hasQuorumAdvice, JoinStage } from "./joinStage.ts"
import * as Resizing from "./resizing.ts"

export type Options = JoinAttempt.Options

/** A member serves even if its attempts fail, so it warns once, after DNS caches have had a minute to expire. */
const repeatsBeforeWarning = 22

/** Ends once the node has joined. A node joins only after a start, so an operator can still remove it. */
const join = Effect.fnUntraced(function*(options: Options, report: (stage: JoinStage) => void) {
  let previous: JoinStage = JoinStage.Searching()
  for (let repeats = 0;; repeats++) {
    const stage: JoinStage = yield* JoinAttempt.run(options, report)
    report(stage)
    if (stage._tag === "Joined") return
    if (stage._tag !== previous._tag) repeats = 0
    previous = stage
    if (repeats === repeatsBeforeWarning && (stage._tag === "WrongAddress" || stage._tag === "RequestFailed")) {
      yield* Effect.logWarning(`this node cannot follow RAFT_PEERS, because ${describe(stage)}`)
    }
    yield* Polling.sleep(delayAfter(stage, repeats) * options.electionTimeout)
  }
})

/** Nothing awaits a loop, so it must report its own defects, such as an exception in a custom transport. */
const forkLoop = <E, R>(node: string, activity: string, loop: Effect.Effect<void, E, R>) =>
  loop.pipe(
    Effect.as(true),
    Effect.catchDefect((defect) =>
      Effect.as(Effect.logError(`automatic membership failed while ${activity}, and will try again`, defect), false)
    ),
    Effect.repeat({ until: (hasEnded) => hasEnded, schedule: Schedule.spaced("10 seconds") }),
    Effect.annotateLogs({ node }),
    Effect.forkScoped
  )

/** `Raft.ready` comes first, because the membership on a volume that returns can be stale. */
const hasJoined = Effect.gen(function*() {
  yield* Raft.ready
  const { commit, id, members, membershipIndex } = yield* (yield* Raft.Raft).status
  const isMember = membershipIndex <= commit && members.some((member) => member.id === id)
  return isMember && predecessorsOf(members, id).length === 0
})

/**
 * `wait` ends once this node is ready, and has replaced its predecessor. If it ended sooner, a rollout could take away
 * a second voter.
 */
export const start = Effect.fnUntraced(function*(options: Options) {
  const { id } = yield* (yield* Raft.Raft).status
  let stage: JoinStage = JoinStage.Searching()
  yield* forkLoop(id, "resizing", Resizing.run(options.electionTimeout))
  yield* forkLoop(id, "joining", join(options, (next) => void (stage = next)))
  const wait = Effect.gen(function*() {
    while (!(yield* hasJoined)) yield* Effect.sleep(options.electionTimeout / 2)
  })
  return { wait, reason: () => describe(stage), hasQuorumAdvice: () => hasQuorumAdvice(stage) }
})

/** The leader's loop, which applies `PeerPlan.resize` once its result has been stable. */
import * as Raft from "effect-raft/Raft"
import * as Polling from "effect-raft/shared/Polling"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as ChangeReport from "./changeReport.ts"
import * as LeaderView from "./leaderView.ts"
import * as PeerPlan from "./peerPlan.ts"

/** In election timeouts. It must exceed `LeaderView.silence`, because a new leader counts silence from its election. */
const stability = 10

/** After a failure, the leader of a later round plans the change again. */
const apply = ({ membership }: PeerPlan.View, change: PeerPlan.Replace, expected: number) =>
  Effect.catch(
    ChangeReport.resize(membership, change, expected),
    (error) =>
      error._tag === "MembershipError" && error.reason === "Invalid"
        ? Effect.logWarning(`the membership cannot follow RAFT_PEERS: ${error.message}`)
        : Effect.void
  )

export const run = Effect.fnUntraced(function*(electionTimeout: number) {
  const raft = yield* Raft.Raft
  let previous: PeerPlan.Replace | undefined
  for (let stable = 0;; stable++) {
    yield* Polling.sleep(electionTimeout)
    const view = yield* LeaderView.of(raft, electionTimeout)
    const change = view && PeerPlan.resize(view)
    if (!Equal.equals(change, previous)) stable = 0
    previous = change
    if (view === undefined || change === undefined || stable < stability) continue
    stable = 0
    yield* apply(view, change, view.expected)
  }
})

/** Observes the other members for the replay check: what they have reported, and which of them respond. */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Log from "../../../engine/data/Log.ts"
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import { isLeader, type State } from "../../../engine/data/State.ts"
import { membersOf, respondingFollowers } from "../../machine/stateHolders.ts"
import { PeerEvidence, type Report, unconfirmedIn } from "./peerEvidence.ts"
import type { Poll } from "./replayEvents.ts"
import type { Host } from "./replayHost.ts"

/** How often a waiting member looks at who responds, in milliseconds. */
const pollInterval = 100

/** The commit index that this node must reach to have caught up; undefined until a leader has established it. */
export const catchUpIndexOf = (state: State): Index | undefined => {
  const { commit, term } = isLeader(state) ? state : state.tidings
  return term > 0 && Log.termAt(state.log, commit) === term ? commit : undefined
}

export class PeerWatch {
  private readonly current: { readonly state: State }
  private readonly host: Host
  private readonly hasReport = Latch.makeUnsafe()
  readonly evidence: PeerEvidence

  constructor(current: { readonly state: State }, host: Host) {
    this.current = current
    this.host = host
    this.evidence = new PeerEvidence(current.state.id)
  }

  add(index: Index, from: NodeId, report: Report): void {
    this.evidence.add(index, from, report)
    this.hasReport.openUnsafe()
  }

  /** What is known about the peers' states at or after `index`. */
  poll(index: Index): Poll {
    const answers = this.evidence.answersFrom(index)
    const missing = this.others.filter((id) => !answers.some(({ from }) => from === id))
    return {
      answers,
      missing,
      awaited: this.responding.filter((id) => missing.includes(id)),
      hasLeader: this.current.state.leader !== undefined,
      isUnhashable: this.evidence.isUnhashable(index)
    }
  }

  /**
   * The members from which a hash can be expected. Those that answer no ping count too if one of the two nodes
   * leads the other. A leader counts blocked members if it has no others, because the same edit may have stopped them.
   */
  private get responding(): ReadonlyArray<NodeId> {
    const { current: { state }, host, host: { check: { progress } } } = this
    const followers = respondingFollowers(state)
    const serving = followers.filter(({ isBlocked }) => !isBlocked)
    const known = isLeader(state) ? (serving.length > 0 ? serving : followers).map(({ id }) => id) : [state.leader]
    return this.others.filter((id) => progress.isApplying(id) || (known.includes(id) && host.canCompareWith(id)))
  }

  private get others(): ReadonlyArray<NodeId> {
    const { id, log } = this.current.state
    return membersOf(Log.membership(log)).filter((member) => member !== id)
  }

  /**
   * Whether a member with another schema has the last word on a quorum's agreement at `index`. Two members with the
   * same edit form a quorum, and the divergence check would never notice that they differ from such a third.
   */
  mayOverrule(index: Index): boolean {
    const { answers, awaited } = this.poll(index)
    if (answers.some(({ result }) => result === "Equal")) return false
    return unconfirmedIn(answers) !== undefined || awaited.some((id) => this.evidence.hasOtherSchema(id))
  }

  /** Completes once a quorum's agreement at `index` is final. */
  readonly awaitFinal = Effect.fnUntraced({ self: this }, function*(index: Index) {
    while (this.mayOverrule(index)) yield* Effect.sleep(pollInterval)
  })

  /** Completes with the next report, or when it is time to look at who responds. */
  readonly awaitNews = Effect.suspend(() => {
    this.hasReport.closeUnsafe()
    return Effect.andThen(Effect.timeoutOption(this.hasReport.await, pollInterval), Effect.yieldNow)
  })

  /** Completes once no other member that holds state is connected. */
  readonly awaitIsolation = Effect.gen({ self: this }, function*() {
    while (this.others.some((id) => this.host.check.ping(id))) yield* Effect.sleep(pollInterval)
  })

  /**
   * Beside members with another schema, no quorum may ever agree on the whole state. Completes once the services were
   * compared separately at or after `index`, and one member has confirmed them or all that respond have answered.
   */
  readonly awaitServices = Effect.fnUntraced({ self: this }, function*(index: Index) {
    while (true) {
      const { answers, awaited, missing } = this.poll(index)
      const isDecided = answers.some(({ result }) => result === "Equal") || awaited.length === 0
      if (isDecided && unconfirmedIn(answers) !== undefined) return
      for (const id of missing) this.host.check.ping(id)
      yield* this.awaitNews
    }
  })
}

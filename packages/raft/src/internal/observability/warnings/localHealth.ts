/**
 * Tells what keeps this node from its work: its disk does not respond, it hands over the lead, or it knows no leader.
 *
 * The leader tells which members are lost. But a node that is cut off cannot ask it, and a cluster without a majority
 * has none.
 */
import * as Log from "../../../engine/data/Log.ts"
import { isVoter } from "../../../engine/data/membership/Membership.ts"
import { nobody, type State } from "../../../engine/data/State.ts"
import * as Explain from "../../../engine/Explain.ts"

/** For how many election timeouts a voter knows no leader before it says so. An election takes one or two. */
const patience = 10

export interface News {
  readonly sentence: string
  /** Whether the trouble has ended. */
  readonly isOver: boolean
}

/** Says that this node, which leads, has asked another one to take over, if no caller has wanted that. */
const handoverNews = (state: State): News | undefined => {
  const { id, transfer } = state
  if (transfer?.request !== nobody) return undefined
  return { sentence: `${id} hands over to ${transfer.to}, because ${Explain.whyHandsOver(state)}`, isOver: false }
}

export class LocalHealth {
  /** Since when this node has known no leader. Undefined while it knows one. */
  private aloneSince: number | undefined
  private hasTold = false

  /** Returns the troubles that have begun or ended in this turn. Undefined without any. */
  news(before: State, after: State): ReadonlyArray<News> | undefined {
    const isDiskNews = before.isStalled !== after.isStalled
    const isHandover = before.transfer !== after.transfer && after.transfer?.isAsked === true
    // Quicker: in most turns there is nothing to tell.
    if (!isDiskNews && !isHandover && after.leader !== undefined && this.aloneSince === undefined) return undefined
    const { id, isStalled } = after
    const sentence = `the disk of ${id} ${isStalled ? "does not respond" : "responds again"}`
    const disk = isDiskNews ? { sentence, isOver: !isStalled } : undefined
    const handover = isHandover ? handoverNews(after) : undefined
    return [disk, handover, this.leaderNews(after)].filter((each) => each !== undefined)
  }

  private leaderNews(state: State): News | undefined {
    const { id, leader, log, now, settings: { electionTimeout } } = state
    const { aloneSince = now, hasTold } = this
    this.aloneSince = leader === undefined ? aloneSince : undefined
    if (leader !== undefined) {
      this.hasTold = false
      return hasTold ? { sentence: `${id} knows a leader again: ${leader}`, isOver: true } : undefined
    }
    const elapsed = now - aloneSince
    if (hasTold || elapsed < patience * electionTimeout || !isVoter(Log.membership(log), id)) return undefined
    this.hasTold = true
    const { reasons } = Explain.explain(state)
    return { sentence: `${id} has known no leader for ${Math.round(elapsed)} ms: ${reasons.join("; ")}`, isOver: false }
  }
}

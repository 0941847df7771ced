/** Tells on the leader which members do not answer, and when they answer again. */
import type { NodeId } from "../../../engine/data/LogPosition.ts"
import { isLeader, type Leader, type State } from "../../../engine/data/State.ts"

export class UnreachableMembers {
  private silent: ReadonlyArray<NodeId> = []
  /** When `news` last checked the members, and when it checks them next. */
  private lookedAt = Number.NEGATIVE_INFINITY
  private nextLook = Number.NEGATIVE_INFINITY

  /** The members that have not answered this leader for an election timeout. Empty on other nodes. */
  get lost(): ReadonlyArray<NodeId> {
    return this.silent
  }

  /** Returns a sentence for each member that is newly lost or has returned. Looks once in a heartbeat interval. */
  news(state: State): ReadonlyArray<string> | undefined {
    // Quicker: to look more often would find the same.
    if (state.now < this.nextLook) return undefined
    const { now, settings: { electionTimeout, heartbeatInterval } } = state
    const wasHeldUp = now - this.lookedAt >= electionTimeout
    this.lookedAt = now
    this.nextLook = now + heartbeatInterval // Quicker: as above.
    if (!isLeader(state)) this.silent = []
    // If this process was paused, answers that arrived during the pause may still be unread.
    else if (!wasHeldUp) return this.compare(state)
    return undefined
  }

  private compare({ now, role, settings: { electionTimeout } }: State<Leader>): ReadonlyArray<string> | undefined {
    const members = role.progress.filter(({ servedUntil }) => servedUntil === undefined)
    const silent = members.filter(({ heardAt }) => now - heardAt >= electionTimeout).map(({ id }) => id)
    const before = this.silent
    if (silent.length === 0 && before.length === 0) return undefined
    this.silent = silent
    const returned = before.filter((id) => !silent.includes(id) && members.some((member) => member.id === id))
    return [
      ...silent.filter((id) => !before.includes(id)).map((id) => `${id} is lost: no answer for ${electionTimeout} ms`),
      ...returned.map((id) => `${id} has returned`)
    ]
  }
}

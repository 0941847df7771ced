/** On the leader, reports members that stop responding and members that respond again. */
import type { NodeId } from "../../../engine/data/LogPosition.ts"
import { isLeader, type Leader, type State } from "../../../engine/data/State.ts"

export class UnreachableMembers {
  private silent: ReadonlyArray<NodeId> = []
  /** When `changes` last checked the members, and when it next checks them. */
  private checkedAt = Number.NEGATIVE_INFINITY
  private nextCheckAt = Number.NEGATIVE_INFINITY

  /** The members that have not responded to this leader for an election timeout. Empty on other nodes. */
  get lost(): ReadonlyArray<NodeId> {
    return this.silent
  }

  /** Returns a message for each member that became unreachable or reachable. Checks once per heartbeat interval. */
  changes(state: State): ReadonlyArray<string> | undefined {
    // Optimization: skip the check until the next heartbeat interval.
    if (state.now < this.nextCheckAt) return undefined
    const { now, settings: { electionTimeout, heartbeatInterval } } = state
    const wasPaused = now - this.checkedAt >= electionTimeout
    this.checkedAt = now
    this.nextCheckAt = now + heartbeatInterval // Optimization: throttles the checks.
    if (!isLeader(state)) this.silent = []
    // Skip one check after a process pause, because responses that arrived during the pause may still be unread.
    else if (!wasPaused) return this.compare(state)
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
      ...silent.filter((id) => !before.includes(id)).map((id) =>
        `${id} is unreachable: no response for ${electionTimeout} ms`
      ),
      ...returned.map((id) => `${id} is reachable again`)
    ]
  }
}

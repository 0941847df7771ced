/** Remembers when earlier log positions were last up to date, for stale reads of a part that is behind its node. */
import * as Log from "../../../engine/data/Log.ts"
import type { Index } from "../../../engine/data/LogPosition.ts"
import { isSoleVoter } from "../../../engine/data/membership/Membership.ts"
import { isLeader, type State } from "../../../engine/data/State.ts"

/** A state with the entries up to `index` contained everything that was committed at the time `at`. */
export interface Fresh {
  readonly index: Index
  readonly at: number
}

/** An idle sole voter runs no heartbeat rounds, but no other node can commit. */
export const freshOf = (state: State, now: number): Fresh =>
  isLeader(state) && state.commit >= state.role.since && isSoleVoter(Log.membership(state.log), state.id)
    ? { index: state.commit, at: now }
    : { index: state.applied, at: state.freshAt }

/** The minimum time between two positions, in milliseconds. */
const resolution = 100

/** The history covers at least ten minutes. */
const capacity = 6000

export class FreshnessHistory {
  readonly #history: Array<Fresh> = []

  record(fresh: Fresh): void {
    const history = this.#history
    const last = history.at(-1)
    if (last !== undefined && fresh.at <= last.at) return
    if (last?.index === fresh.index) history[history.length - 1] = fresh
    else if (last === undefined || fresh.at - last.at >= resolution) history.push(fresh)
    if (history.length > capacity) history.shift()
  }

  /** An upper bound on the age of a state with the entries up to `applied`, in milliseconds. */
  ageOf(applied: Index, now: number): number {
    return now - (this.#history.findLast(({ index }) => index <= applied)?.at ?? Number.NEGATIVE_INFINITY)
  }
}

/**
 * Logs warnings for operators: members that stop or resume responding to the leader, and a prolonged lack of a leader.
 */
import { Effect } from "effect"
import * as NodeEvents from "./NodeEvents.ts"
import type { Sample } from "./page/Sample.ts"

/** An election takes one or two seconds, and longer on a busy machine. */
const noLeaderTimeout = 10_000

export class Alerts {
  readonly #id: string
  /** When the node last had a leader. */
  #lastLeaderAt: number | undefined
  #hasWarned = false

  constructor(id: string) {
    this.#id = id
  }

  /** Compares the current sample with the previous one, and logs any alerts. */
  check(before: Sample | undefined, after: Sample): Effect.Effect<void> {
    return Effect.gen({ self: this }, function*() {
      const { at, leader, members, reasons = [] } = after
      for (const { text } of NodeEvents.ofReachability(this.#id, before, after)) yield* Effect.logWarning(text)
      // A node that is waiting to be added needs no leader.
      if (leader !== null || members.length === 0) {
        if (this.#hasWarned) yield* Effect.logWarning(`${this.#id} has a leader again: ${leader}`)
        this.#lastLeaderAt = at
        this.#hasWarned = false
      } else if (!this.#hasWarned && at - (this.#lastLeaderAt ??= at) >= noLeaderTimeout) {
        this.#hasWarned = true
        yield* Effect.logWarning(`${this.#id} has no leader: ${reasons.join("; ")}`)
      }
    })
  }
}

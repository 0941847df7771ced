/**
 * Checks a committed command that has drawn a random value. A draw proves nothing, because a library may refill a pool
 * on one member only. Two runs that give different states do: such a command cannot have one result on all members, so
 * failing it splits no cluster that would have agreed.
 *
 * A correct handler passes on every member, however many runs it has. The bias gives all members the same verdict on a
 * rare branch of `Math.random`. Values of `crypto` have no bias, so a choice among a few needs many runs.
 */
import { biased } from "../../primitives/builtIns.ts"
import type { HostedService } from "../definition/hostedService.ts"
import * as DryRun from "./dryRun.ts"
import { Loan } from "./loan/loan.ts"
import { Overdrawn, type Terms } from "./loan/tracker.ts"

/** The schema decides what is copied, because members differ in what they know about the mutable parts of a state. */
const copying: Terms = { allowance: 1_000, frozen: "bySchema", onlyProtects: true }

/** Copies of a large state would stall every member, and only a handler that changes it in place needs them. */
const sharing: Terms = { ...copying, frozen: "all" }

/** Decides whether another run follows this many. There are always two. */
export type Continues = (runs: number) => boolean

/** The state must be sealed, and the caller must have entered the entry's clock. Replies are never compared. */
export const dependsOnDraws = (
  service: HostedService,
  label: string,
  state: unknown,
  handler: DryRun.Handler,
  continues: Continues
): boolean => {
  const differs = (terms: Terms): boolean => {
    const changeWith = (isHigh: boolean): number => {
      const loan = new Loan(service.described.state.ast, state, terms)
      return DryRun.run(service, label, loan, (lent) => biased(isHigh, () => handler(lent)))?.change ?? 0
    }
    const first = changeWith(false)
    for (let runs = 1; runs < 2 || continues(runs); runs++) if (changeWith(runs % 2 === 1) !== first) return true
    return false
  }
  try {
    return differs(copying)
  } catch (error) {
    if (error instanceof Overdrawn) return differs(sharing)
    throw error
  }
}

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
import type { Terms } from "./loan/tracker.ts"

/** The schema decides what is copied, because members differ in what they know about the mutable parts of a state. */
const terms: Terms = { allowance: Number.POSITIVE_INFINITY, frozen: "bySchema", onlyProtects: true }

/** The state must be sealed, and the caller must have entered the entry's clock. Replies are never compared. */
export const dependsOnDraws = (
  service: HostedService,
  label: string,
  state: unknown,
  handler: DryRun.Handler,
  runs: number
): boolean => {
  const changeWith = (isHigh: boolean): number => {
    const loan = new Loan(service.described.state.ast, state, terms)
    return DryRun.run(service, label, loan, (lent) => biased(isHigh, () => handler(lent)))?.change ?? 0
  }
  const first = changeWith(false)
  for (let run = 1; run < runs; run++) if (changeWith(run % 2 === 1) !== first) return true
  return false
}

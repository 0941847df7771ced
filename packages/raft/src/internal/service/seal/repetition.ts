/** Runs one handler repeatedly on a loan. It must leave the loan intact, and give the same outcome each time. */
import type { TrialContext } from "../../machine/typedMachine.ts"
import { delta } from "../../state/delta/stateDelta.ts"
import type { HostedService } from "../definition/hostedService.ts"
import * as DryRun from "./dryRun.ts"
import type { EntryClock } from "./entryClock.ts"
import { Loan } from "./loan/loan.ts"
import type { Terms } from "./loan/tracker.ts"
import * as Refusals from "./refusals.ts"

/** What all runs of one trial have in common. */
export interface Trial {
  readonly clock: EntryClock
  readonly context: TrialContext
  readonly service: HostedService
  readonly terms: Terms
  readonly isThorough: boolean
}

/** A thorough trial of a change has this many runs, because a toss of a coin passes half of all trials with two. */
const thoroughRuns = 16

/** A trial starts no run beyond its second after this time. */
const maxRepeatMillis = 10

/** Limits the wait for the next millisecond, because a fake clock stands still. */
const maxClockReads = 50_000

/**
 * An outcome is undefined if the handler has thrown. A stale state may make a correct one throw, so two throws agree.
 */
const agree = (one: DryRun.Outcome | undefined, other: DryRun.Outcome | undefined): boolean =>
  one?.change === other?.change && delta(one?.reply, other?.reply) === 0

/** Lets a handler that has kept a reference to the real `Date.now` read another time in its second run. */
const awaitNextMillisecond = (): void => {
  // oxlint-disable-next-line no-restricted-properties
  const { now } = Date
  const start = now()
  for (let reads = 0; reads < maxClockReads && now() === start;) reads++
}

/** Runs `work` as if it belonged to the next entry. */
export const sealed = <A>({ clock }: Trial, work: () => A, replacesClass = true): A =>
  clock.at(clock.log.now, work, replacesClass)

/** Returns the outcome of the first run, or throws a `MistakeError`. */
export const repeat = (
  trial: Trial,
  label: string,
  state: unknown,
  handler: DryRun.Handler
): DryRun.Outcome | "TooSlow" | undefined => {
  const { clock, context: { maxMillis, now }, isThorough, service, terms } = trial
  const loan = sealed(trial, () => new Loan(service.described.state.ast, state, terms))
  const start = now()
  const run = (replacesClass: boolean) => sealed(trial, () => DryRun.run(service, label, loan, handler), replacesClass)
  clock.lastRead = undefined
  const first = run(true)
  const readsClock = clock.lastRead !== undefined
  const changedPart = loan.findChange()
  if (changedPart !== undefined) throw Refusals.changesInPlace(label, changedPart)
  if (now() - start > maxMillis) return "TooSlow"
  const staysEqual = () => {
    for (let runs = 2; runs < thoroughRuns && now() - start < maxRepeatMillis; runs++) {
      if (!agree(first, run(true))) return false
    }
    return true
  }
  if (isThorough) awaitNextMillisecond()
  // A handler that does not read the clock must give the same result with the real class `Date`.
  if (!agree(first, run(readsClock))) {
    const needsRealClass = !readsClock && agree(first, run(true)) && staysEqual()
    throw needsRealClass ? Refusals.keepsDateClass(label) : Refusals.differs(label)
  }
  const hasChanged = first !== undefined && first.change !== 0
  if (isThorough && hasChanged && !staysEqual()) throw Refusals.differs(label)
  return first
}

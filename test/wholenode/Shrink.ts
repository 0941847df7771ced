/**
 * Shrinks a failing plan: fewer faults, a shorter run, fewer clients. Each smaller plan must fail with the same
 * verdict, though the message may differ. The seed is kept, because it determines the scheduling.
 */
import type { Plan, Settings } from "./Plan.ts"
import { type Report, run } from "./Run.ts"
import type { Variant } from "./Variant.ts"

/** The plan without the faults from `from` up to `to`. */
const without = ({ faults, settings }: Plan, from: number, to: number): Plan => ({
  settings,
  faults: [...faults.slice(0, from), ...faults.slice(to)]
})

const set = ({ faults, settings }: Plan, change: Partial<Settings>): Plan => ({
  settings: { ...settings, ...change },
  faults
})

/** Candidate plans, smallest first. */
const attempts = function*(plan: Plan): Generator<Plan> {
  const { faults, settings } = plan
  for (let size = faults.length; size >= 1; size = size >> 1) {
    for (let from = 0; from < faults.length; from += size) yield without(plan, from, from + size)
  }
  const last = Math.max(0, ...faults.map(({ at }) => at))
  for (const until of [last + 100, last + 1000, Math.round(settings.until * 0.7)]) {
    if (until < settings.until) yield set(plan, { until })
  }
  for (let clients = 1; clients < settings.clients; clients++) yield set(plan, { clients })
  if (settings.spares > 0) yield set(plan, { spares: 0 })
  if (settings.forwards > 0) yield set(plan, { forwards: 0 })
  if (settings.witnesses > 0) yield set(plan, { witnesses: 0 })
  for (const [index, { duration }] of faults.entries()) {
    if (duration < 100) continue
    yield {
      ...plan,
      faults: faults.map((fault, each) => each === index ? { ...fault, duration: duration >> 1 } : fault)
    }
  }
}

/** Returns the report of the smallest failing plan found within `maxRuns` runs. */
export const shrink = (report: Report, maxRuns: number, variant?: Variant): Report => {
  let smallest = report
  let runs = 0
  for (let isSmaller = true; isSmaller;) {
    isSmaller = false
    for (const plan of attempts(smallest.plan)) {
      if (runs++ >= maxRuns) return smallest
      const tried = run(plan, variant)
      if (tried.verdict !== report.verdict) continue
      smallest = tried
      isSmaller = true
      break
    }
  }
  return smallest
}

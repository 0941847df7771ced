/** Adds to a rehearsal what would fail after `finalize`. That never changes the verdict on the deploy. */
import type { Failure, Forecast, Problem, Report } from "effect-raft/integration/Rehearse"
import { snapshotBeforeRestart } from "effect-raft/shared/DeployAdvice"
import * as Arr from "effect/Array"
import { withoutCount } from "./rehearsalHistory.ts"

const isSame = (one: Failure, other: Failure) => one.service === other.service && one.summary === other.summary

/** The longer replay has more calls. Only the current snapshot leads to the state that the nodes have. */
const failuresOf = (current: Forecast, history: Forecast | undefined): ReadonlyArray<Failure> => {
  const isOfCalls = ({ entry, kind, service }: Failure) =>
    kind === "InvalidRows"
      ? entry !== undefined && current.failures.some((each) => each.kind === kind && each.service === service)
      : entry !== undefined || kind === "ChangesInPlace"
  return Arr.unionWith(history?.failures.filter(isOfCalls) ?? [], current.failures, isSame)
}

export const add = (report: Report, current: Forecast, history?: Forecast): Report => {
  const random = [...current.random, ...history?.random ?? []]
  const isRandom = ({ kind, summary }: Problem) =>
    kind === "UndeclaredEdit" && random.some((handler) => summary.startsWith(`${handler} `))
  const notes = [...history?.unchecked ?? [], ...current.unchecked]
  return {
    ...report,
    problems: report.problems.map((each) => isRandom(each) ? { ...each, advice: snapshotBeforeRestart } : each),
    afterFinalize: failuresOf(current, history),
    unchecked: Arr.unionWith(report.unchecked, notes, (one, other) => withoutCount(one) === withoutCount(other))
  }
}

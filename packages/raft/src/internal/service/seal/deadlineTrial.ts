/**
 * No member admits a call of `onDue`, so it is tried with the command that moves the deadline earlier. It may scan the
 * state, so the other commands try it only on a small one.
 */
import { tryOr } from "../../primitives/resourceErrors.ts"
import { lengthOf } from "../../state/snapshot/streamingEncoder.ts"
import * as DateDeadlines from "./dateDeadlines.ts"
import * as Refusals from "./refusals.ts"
import { repeat, sealed, type Trial } from "./repetition.ts"

/** The approximate maximum size of a state on which every command tries `onDue`, in JSON characters. */
const maxScannedLength = 64 * 1024

/** `label` names the command that has turned `before` into `after`. Throws a `MistakeError` to refuse it. */
export const run = (trial: Trial, label: string, before: unknown, after: unknown) => {
  const { described: { id }, due, onDue, time } = trial.service
  if (due === undefined || onDue === undefined) return "Passed"
  const deadlineOf = (state: unknown) => tryOr(() => sealed(trial, () => due(state)), undefined)
  const deadline = deadlineOf(after)
  const previous = deadlineOf(before)
  // A `due` that throws raises an alarm once the command is applied.
  if (deadline === undefined || previous === undefined) return "Inconclusive"
  const isEarlier = deadline < previous
  const isCheap = () => deadline < Number.POSITIVE_INFINITY && lengthOf(after, maxScannedLength) < maxScannedLength
  if (!isEarlier && !isCheap()) return "Passed"
  if (isEarlier && time !== "date" && DateDeadlines.isDate(deadline, trial.clock.log)) {
    throw Refusals.setsDate(label, deadline)
  }
  const wake = (state: unknown) => [onDue(state, deadline), undefined]
  return repeat(trial, `${id}.onDue, which ${label} schedules,`, after, wake) === "TooSlow" ? "TooSlow" : "Passed"
}

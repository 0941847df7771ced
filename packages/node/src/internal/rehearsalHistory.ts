/**
 * Adds the commands before the current snapshot to a rehearsal.
 *
 * No node replays them again, and an earlier deploy may have given them other results. They are therefore only samples
 * on which to compare the handlers. The current snapshot decides everything else.
 */
import type { Problem, Report } from "effect-raft/shared/Rehearse"
import * as Arr from "effect/Array"

const isOfHandler = ({ kind }: Problem) =>
  ["VersionReused", "PayloadRejected", "UndeclaredEdit", "NewVersionFails"].includes(kind)

const lacks = ({ problems }: Report, { service, summary }: Problem) =>
  !problems.some((each) => each.service === service && each.summary === summary)

const isUncalled = (note: string) => note.startsWith("The log never calls")

const withoutCount = (note: string) => note.replace(/^[\d,]+ calls? /, "")

/** Ignores `history` if only its states have a problem, because that can make equal handlers differ. */
export const merge = (current: Report, history: Report): Report =>
  history.problems.some((each) => !isOfHandler(each) && lacks(current, each)) ? current : {
    ...current,
    problems: [
      ...current.problems.filter((each) => !isOfHandler(each) || lacks(history, each)),
      ...history.problems.filter(isOfHandler)
    ],
    // Skipped calls give `history` other states, in which a deadline may never arise.
    compared: Arr.unionWith(history.compared, current.compared, (one, other) => one.handler === other.handler),
    unchecked: Arr.unionWith(
      history.unchecked.filter((each) => !isUncalled(each) || current.unchecked.includes(each)),
      current.unchecked.filter((each) => !isUncalled(each) && !each.startsWith("A snapshot has replaced")),
      (one, other) => withoutCount(one) === withoutCount(other)
    ),
    rollback: current.rollback.isPossible ? history.rollback : current.rollback
  }

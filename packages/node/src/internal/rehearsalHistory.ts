/**
 * Adds the commands before the current snapshot to a rehearsal.
 *
 * No node replays them again, and an earlier deploy may have given them other results. They are therefore only samples
 * on which to compare the handlers. The current snapshot decides everything else.
 */
import type { Problem, Report } from "effect-raft/shared/Rehearse"
import * as Arr from "effect/Array"

const isOfHandler = ({ kind }: Problem) => ["PayloadRejected", "UndeclaredEdit", "NewVersionFails"].includes(kind)

const lacks = ({ problems }: Report, { service, summary }: Problem) =>
  !problems.some((each) => each.service === service && each.summary === summary)

/** Ignores `history` if only its states have a problem, because that can make equal handlers differ. */
export const merge = (current: Report, history: Report): Report =>
  history.problems.some((each) => !isOfHandler(each) && lacks(current, each)) ? current : {
    ...history,
    problems: [
      ...current.problems.filter((each) => !isOfHandler(each) || lacks(history, each)),
      ...history.problems.filter(isOfHandler)
    ],
    // Skipped calls give `history` other states, in which a deadline may never arise.
    compared: Arr.unionWith(history.compared, current.compared, (one, other) => one.handler === other.handler),
    unchecked: history.unchecked.filter((each) =>
      !each.startsWith("The log never calls") || current.unchecked.includes(each)
    ),
    rollback: current.rollback.isPossible ? history.rollback : current.rollback,
    restoreMillis: current.restoreMillis
  }

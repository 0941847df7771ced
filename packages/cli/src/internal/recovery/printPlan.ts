/** The plan of a last resort in words. */
import type { LastResort } from "effect-raft/engine"
import * as FormatUnits from "../terminal/formatUnits.ts"

/** Who would lead, who is given up, and what may be lost. */
export const print = (
  { committed, damaged = [], last, leader, lost, mayLose, survivors, undecided }: LastResort.Plan
): string => {
  const later = FormatUnits.of(undecided, "later entry", "later entries")
  return [
    `${leader} has most of the log, up to entry ${last.index}, and would lead. Survivors: ${survivors.join(", ")}.`,
    lost.length === 0
      ? "No member is given up."
      : `Given up for good: ${lost.join(", ")}. Make sure that they cannot come back.`,
    ...(damaged.length === 0
      ? []
      : [`Disks that have lost a part of the log: ${damaged.join(", ")}. The new leader sends them what it has.`]),
    `Certainly committed: up to entry ${committed}.`,
    ...(undecided === 0 ? [] : [`${later} may not have been committed, and will be.`]),
    mayLose
      ? "Acknowledged commands may be lost, if no survivor has them."
      : "No acknowledged command is lost."
  ].join("\n")
}

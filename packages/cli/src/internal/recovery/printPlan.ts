/** Formats a disaster recovery plan. */
import type { LastResort } from "effect-raft/engine"
import * as FormatUnits from "../terminal/formatUnits.ts"

type Printed = Pick<
  LastResort.Plan,
  "committed" | "damaged" | "last" | "leader" | "lost" | "mayLose" | "survivors" | "undecided"
>

const laterSources = (last: number): string =>
  `A backup, snapshot or SQL database may reach past entry ${last}. Before you apply this plan, check with `
  + "`effect-raft verify BACKUP`, and with `effect-raft doctor --sources DIRECTORY` on each node."

/** Describes the new leader, the members removed by force, and the possible data loss. */
export const print = (
  { committed, damaged = [], last, leader, lost, mayLose, survivors, undecided }: Printed
): string => {
  const later = committed === 0
    ? FormatUnits.of(undecided, "entry", "entries")
    : FormatUnits.of(undecided, "later entry", "later entries")
  return [
    `New leader: ${leader} (most up-to-date log, last index ${last.index}). Survivors: ${survivors.join(", ")}.`,
    lost.length === 0
      ? "No member will be removed."
      : `Members to remove permanently: ${lost.join(", ")}. Make sure that they cannot rejoin.`,
    ...(damaged.length === 0
      ? []
      : [`Members that lost log entries: ${damaged.join(", ")}. The new leader will replicate its log to them.`]),
    laterSources(last.index),
    committed === 0
      ? "No survivor knows which entries are committed, because nodes do not store the commit index."
      : `Known to be committed: up to entry ${committed}.`,
    ...(undecided === 0 ? [] : [`${later} may be uncommitted and will be committed.`]),
    mayLose
      ? "Acknowledged commands may be lost if no survivor's log has them."
      : "No acknowledged command is lost, unless a survivor's log has lost entries without a checksum error."
  ].join("\n")
}

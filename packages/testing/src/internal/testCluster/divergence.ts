/** Reads the result of the members' divergence check. */
import type * as Raft from "effect-raft/Raft"

/** Long enough for a divergence check, which runs at least once a second if there are new entries. */
export const checkDelay = 2000

/** Describes a node's alarm about a diverged state, if it has one. */
export const find = (id: string, alarms: ReadonlyArray<Raft.Alarm> = []): string | undefined => {
  const alarm = alarms.find(({ kind }) => kind === "state")
  return alarm && `${id} has an alarm: ${alarm.message}`
}

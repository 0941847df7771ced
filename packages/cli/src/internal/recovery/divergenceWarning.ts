/** Warns that a recovery from a node may keep a diverged state. */
import type { Report } from "@effect-raft/storage/Inspection"
import type { PollNodes } from "../connection/pollNodes.ts"

const warning = (node: string, reason: string): string =>
  `WARNING: the state of ${node} MAY BE WRONG, because ${reason}.\n`
  + "Its log entries are not affected, but a recovery from this node may keep the wrong state. Before a recovery, "
  + "save a backup or the files of a member that has not diverged."

/** The warning for a data directory, if it needs one. */
export const ofDirectory = ({ divergence, owner }: Report): ReadonlyArray<string> =>
  divergence === undefined ? [] : [warning(owner?.node ?? "this node", divergence)]

/** Returns a warning for each survivor that is named in a `state` alarm on any reachable node. */
export const ofSurvivors = ({ responses }: PollNodes, survivors: ReadonlyArray<string>): ReadonlyArray<string> => {
  const raised = [...responses.values()].flatMap(({ alarms }) => alarms.filter(({ kind }) => kind === "state"))
  return survivors.flatMap((id) => {
    const alarm = raised.find(({ members }) => members?.includes(id))
    return alarm === undefined ? [] : [warning(id, alarm.message)]
  })
}

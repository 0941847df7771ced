/** Merges and formats the alarms of all nodes. */
import type { Alarm, RaftStatus } from "effect-raft/Raft"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Table from "../terminal/table.ts"

/** An alarm and the nodes that report it. */
export interface SharedAlarm extends Alarm {
  readonly nodes: ReadonlyArray<string>
}

/** Merges identical alarms, oldest first. A command that throws raises the same alarm on every node. */
export const merge = (all: Iterable<Pick<RaftStatus, "id" | "alarms">>): ReadonlyArray<SharedAlarm> => {
  const merged = new Map<string, SharedAlarm>()
  for (const { alarms, id } of all) {
    for (const alarm of alarms) {
      const key = JSON.stringify([alarm.kind, alarm.message])
      const { nodes = [], since = alarm.since } = merged.get(key) ?? {}
      merged.set(key, { ...alarm, since: Math.min(since, alarm.since), nodes: [...nodes, id].sort() })
    }
  }
  return [...merged.values()].sort((one, other) => one.since - other.since)
}

/** Formats one line per alarm. */
export const print = (alarms: ReadonlyArray<SharedAlarm>): ReadonlyArray<string> =>
  Table.print(alarms.map(({ kind, message, nodes, since }) => [
    nodes.join(", "),
    kind,
    FormatUnits.time(since),
    message
  ]))

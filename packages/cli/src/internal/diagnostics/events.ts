/** Merges and formats the member events and operator actions recorded by several nodes. */
import type { HistoryEvent } from "effect-raft/Raft"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Table from "../terminal/table.ts"

/**
 * Several nodes may record one operator action. Equal records from different nodes within this many milliseconds are
 * merged.
 */
const dedupWindow = 10_000

/** Merges the nodes' histories, oldest first, and removes duplicates. */
export const merge = (histories: Iterable<ReadonlyArray<HistoryEvent>>): ReadonlyArray<HistoryEvent> => {
  const seen = new Set<string>()
  const actions = new Map<string, { readonly at: number; readonly nodes: Set<string> }>()
  return [...histories].flat().sort((one, other) => one.at - other.at).filter(({ at, by, kind, message, node }) => {
    const record = JSON.stringify([at, node, by, kind, message])
    if (seen.has(record)) return false
    seen.add(record)
    if (by === undefined || kind === "call") return true
    const key = JSON.stringify([by, kind, message])
    const action = actions.get(key)
    if (action !== undefined && at - action.at < dedupWindow && !action.nodes.has(node)) {
      action.nodes.add(node)
      return false
    }
    actions.set(key, { at, nodes: new Set([node]) })
    return true
  })
}

/** Describes an event, including the operator who requested it. */
export const describe = ({ by, message }: HistoryEvent): string => by === undefined ? message : `${message}, by ${by}`

/** Formats one line per event. */
export const print = (events: ReadonlyArray<HistoryEvent>): ReadonlyArray<string> =>
  Table.print(events.map((event) => [FormatUnits.time(event.at), describe(event)]))

/** The most recent backup event. */
export const lastBackup = (events: ReadonlyArray<HistoryEvent>): HistoryEvent | undefined =>
  events.findLast(({ kind }) => kind === "backup")

/** The event kinds that explain why a node is unreachable. */
const downKinds = ["stopped", "failed", "lost"]

/** Why a node is down, if another node recorded it. */
export const downReason = (node: string, events: ReadonlyArray<HistoryEvent>): string | undefined => {
  const last = events.findLast((event) => event.node === node && event.kind !== "backup" && event.kind !== "changed")
  return last !== undefined && downKinds.includes(last.kind)
    ? `${last.message} (${FormatUnits.time(last.at)})`
    : undefined
}

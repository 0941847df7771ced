/** What has happened to the members, and who has changed what, as several nodes tell it. */
import type { HistoryEvent } from "effect-raft/Raft"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Table from "../terminal/table.ts"

/** An operator may ask all nodes for the same. They do it within this time, in milliseconds. */
const together = 10_000

/** Puts together what the nodes tell, oldest first. What several have done alike is one event. */
export const merge = (histories: Iterable<ReadonlyArray<HistoryEvent>>): ReadonlyArray<HistoryEvent> => {
  const newest = new Map<string, number>()
  return [...histories].flat().sort((one, other) => one.at - other.at).filter(({ at, by, kind, message, node }) => {
    const key = JSON.stringify(by === undefined ? [at, node, kind, message] : [by, kind, message])
    const before = newest.get(key)
    if (before !== undefined && at - before < together) return false
    newest.set(key, at)
    return true
  })
}

/** What has happened, and who has asked for it. */
export const sentenceOf = ({ by, message }: HistoryEvent): string => by === undefined ? message : `${message}, by ${by}`

/** One line for each event. */
export const print = (events: ReadonlyArray<HistoryEvent>): ReadonlyArray<string> =>
  Table.print(events.map((event) => [FormatUnits.time(event.at), sentenceOf(event)]))

/** The newest backup that one of the nodes knows. */
export const backupIn = (events: ReadonlyArray<HistoryEvent>): HistoryEvent | undefined =>
  events.findLast(({ kind }) => kind === "backup")

/** The kinds that say why a node is silent. */
const ends = ["stopped", "failed", "lost"]

/** Why a node is silent, if the others have heard it or noticed. */
export const endOf = (node: string, events: ReadonlyArray<HistoryEvent>): string | undefined => {
  const last = events.findLast((event) => event.node === node && event.kind !== "backup" && event.kind !== "changed")
  return last !== undefined && ends.includes(last.kind) ? `${last.message} (${FormatUnits.time(last.at)})` : undefined
}

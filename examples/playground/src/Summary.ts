/** The text that describes a node in the details panel. */
import { Describe, Explain, Log, type State } from "effect-raft/engine"
import { type Disk, type Figure, roleOf } from "./Diagram.ts"
import { entries, list } from "./Phrases.ts"

export interface Summary {
  readonly title: string
  readonly overview: string
  readonly reasons: ReadonlyArray<string>
}

type Body = Omit<Summary, "title">

const ofState = (state: State.State, now: number): Body => {
  const { log, members, reasons } = Explain.explain({ ...state, now: Math.max(now, state.now) })
  // If an entry is uncommitted, `reasons` already names the lagging members, so do not repeat them.
  const lagging = log.last > log.commit ? [] : members.filter(({ behind }) => behind > 0)
  const lags = lagging.map(({ behind, id }) => `${id} is ${behind} ${behind === 1 ? "entry" : "entries"} behind`)
  const membership = Describe.members(Log.membership(state.log)).replaceAll(",", ", ") || "none"
  const held = log.last < log.first ? "is empty" : `has ${entries(log.first, log.last)}`
  return {
    overview: `Members: ${membership}. Its log ${held}, and its commit index is ${log.commit}.`,
    reasons: [...reasons, ...lags]
  }
}

const ofDisk = (id: string, { boundary, entries: { length: last }, hardState, snapshot }: Disk): Body => {
  const first = (boundary?.index ?? 0) + 1
  const kept = [
    `term ${hardState.term}`,
    hardState.votedFor === undefined ? "no vote" : `its vote for ${hardState.votedFor}`,
    ...snapshot === undefined ? [] : [`a snapshot up to entry ${snapshot.index}`],
    last < first ? "no entries" : entries(first, last)
  ]
  return {
    overview: `${id} is down. It sends nothing, and messages to it are lost.`,
    reasons: [`Its disk keeps ${list(kept)}.`, "Its role and its commit index were in memory, and are lost."]
  }
}

export const of = (figure: Figure, now: number): Summary => {
  const { id } = figure
  if (figure._tag === "Unknown") {
    return { title: id, overview: `The journal does not contain the state of ${id}.`, reasons: [] }
  }
  const body = figure._tag === "Up" ? ofState(figure.state, now) : ofDisk(id, figure.disk)
  return { title: `${id}, ${roleOf(figure)}`, ...body }
}

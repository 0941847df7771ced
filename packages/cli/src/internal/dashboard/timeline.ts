/** The dashboard's timeline: when each member was running, stopped, lost or the leader. */
import type { HistoryEvent, LeaderChange } from "effect-raft/Raft"

/** A period that a member spent in one state. */
export interface Span {
  readonly kind: "runs" | "leads" | "stopped" | "lost"
  readonly from: number
  readonly to: number
  readonly title: string
}

export interface Range {
  readonly from: number
  readonly to: number
}

/** The history recorded by the nodes. */
export interface History {
  readonly leaders: ReadonlyArray<LeaderChange>
  /** Oldest first. */
  readonly events: ReadonlyArray<HistoryEvent>
}

/** Describes a leader change and its reason. */
export const describe = ({ leader, reason, term }: LeaderChange): string =>
  `${leader} became leader in term ${term}${reason === undefined ? "" : `: ${reason}`}`

const startKinds = ["started", "returned"]

/** The member's state after the event, or undefined if the event does not change it. */
const stateAfter = ({ kind }: HistoryEvent): Span["kind"] | undefined => {
  if (startKinds.includes(kind)) return "runs"
  return kind === "stopped" ? "stopped" : kind === "lost" || kind === "failed" ? "lost" : undefined
}

const clipTo = ({ from, to }: Range) => (span: Span): ReadonlyArray<Span> => {
  const start = Math.max(span.from, from)
  const end = Math.min(span.to, to)
  return start < end ? [{ ...span, from: start, to: end }] : []
}

/**
 * Builds a member's timeline from its events. A reachable member is always shown as running since its last state
 * change. Otherwise a missing event or clock skew could make it appear to be down.
 */
export const spansOf = (
  id: string,
  { events, leaders }: History,
  range: Range,
  isReachable: boolean
): ReadonlyArray<Span> => {
  const transitions = events.flatMap((event) => {
    const kind = event.node === id ? stateAfter(event) : undefined
    return kind === undefined ? [] : [{ at: event.at, kind, title: event.message }]
  })
  const states = transitions.map(({ at, kind, title }, index): Span => {
    const next = transitions[index + 1]
    return next === undefined && isReachable
      ? { kind: "runs", from: at, to: range.to, title: `${id} is running` }
      : { kind, from: at, to: next?.at ?? range.to, title }
  })
  const before: Span = { kind: "runs", from: range.from, to: transitions[0]?.at ?? range.to, title: `${id} is running` }
  const terms = leaders.flatMap((change, index): ReadonlyArray<Span> => {
    const { leader, since } = change
    if (leader !== id) return []
    const end = transitions.find(({ at, kind }) => at > since && kind !== "runs")?.at ?? range.to
    const to = Math.min(leaders[index + 1]?.since ?? range.to, end)
    return [{ kind: "leads", from: since, to, title: describe(change) }]
  })
  // Omit the `before` span if the node's history begins with its start.
  const isNew = events.find(({ node }) => node === id)?.kind === "started"
  return [...isNew || (transitions.length === 0 && !isReachable) ? [] : [before], ...states, ...terms].flatMap(
    clipTo(range)
  )
}

/** The position of a time on the axis, in percent. */
export const positionOf = (at: number, { from, to }: Range): number =>
  Math.round((at - from) / (to - from) * 10_000) / 100

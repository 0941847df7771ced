/** The last hours of a cluster on one axis: when each member ran and led, and what has happened. */
import type { HistoryEvent, LeaderChange } from "effect-raft/Raft"

/** What a member did for a time. */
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

/** What the nodes remember. */
export interface Past {
  readonly leaders: ReadonlyArray<LeaderChange>
  /** Oldest first. */
  readonly events: ReadonlyArray<HistoryEvent>
}

/** Who has begun to lead, and why. */
export const sentenceOf = ({ leader, reason, term }: LeaderChange): string =>
  `${leader} leads in term ${term}${reason === undefined ? "" : `: ${reason}`}`

const beginnings = ["started", "returned"]

/** What an event says of the time after it. Undefined if it says nothing. */
const after = ({ kind }: HistoryEvent): Span["kind"] | undefined => {
  if (beginnings.includes(kind)) return "runs"
  return kind === "stopped" ? "stopped" : kind === "lost" || kind === "failed" ? "lost" : undefined
}

const within = ({ from, to }: Range) => (span: Span): ReadonlyArray<Span> => {
  const [begin, end] = [Math.max(span.from, from), Math.min(span.to, to)]
  return begin < end ? [{ ...span, from: begin, to: end }] : []
}

/**
 * When the member ran, as far as the events tell, and when it led. `answers` says whether it does now: an event that
 * was lost, or a clock that differs, must not make a member look dead.
 */
export const spansOf = (
  id: string,
  { events, leaders }: Past,
  range: Range,
  answers: boolean
): ReadonlyArray<Span> => {
  const own = events.flatMap((event) => {
    const kind = event.node === id ? after(event) : undefined
    return kind === undefined ? [] : [{ at: event.at, kind, title: event.message }]
  })
  const lives = own.map(({ at, kind, title }, place): Span => {
    const next = own[place + 1]
    return next === undefined && answers
      ? { kind: "runs", from: at, to: range.to, title: `${id} runs` }
      : { kind, from: at, to: next?.at ?? range.to, title }
  })
  const before: Span = { kind: "runs", from: range.from, to: own[0]?.at ?? range.to, title: `${id} runs` }
  const terms = leaders.flatMap((change, place): ReadonlyArray<Span> => {
    const { leader, since } = change
    if (leader !== id) return []
    const end = own.find(({ at, kind }) => at > since && kind !== "runs")?.at ?? range.to
    const to = Math.min(leaders[place + 1]?.since ?? range.to, end)
    return [{ kind: "leads", from: since, to, title: sentenceOf(change) }]
  })
  // Nothing is known of the time before a first start.
  const isNew = events.find(({ node }) => node === id)?.kind === "started"
  return [...isNew || (own.length === 0 && !answers) ? [] : [before], ...lives, ...terms].flatMap(within(range))
}

/** Where a time is on the axis, in percent. */
export const placeOf = (at: number, { from, to }: Range): number => Math.round((at - from) / (to - from) * 10_000) / 100

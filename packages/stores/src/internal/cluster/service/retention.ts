/**
 * Forgets finished requests, so that the memory has a bound.
 *
 * Effect deletes those of entities itself, by `MessageRetention`. It keeps those of workflows and cron jobs for ever:
 * a workflow looks at all its parts when it goes on. So the cluster forgets all parts of a workflow together, once none
 * of them is needed for its result.
 */
import * as SortedMap from "effect-raft/SortedMap"
import * as Option from "effect/Option"
import * as Deduplication from "../../deduplication.ts"
import { file, find, idsOf } from "./indexes.ts"
import type { Payload } from "./mailboxesApi.ts"
import type { MailboxesState, Request } from "./mailboxesState.ts"
import { isOfCronJob, isOfWorkflow, isRun } from "./workflows.ts"

/** So many requests are forgotten in one go. Other commands wait meanwhile. */
const bite = 100

/** How long the others have until the next go, in milliseconds. */
const pause = 50

/**
 * Returns until when a request with an exit is kept. A workflow that waits for something has an exit too, which is not
 * final. For its activities that does not matter.
 */
export const keepUntil = (request: Request, isFinal: boolean, until: number): number | null => {
  if (isOfCronJob(request)) return until
  return isOfWorkflow(request) && (isFinal || request.tag !== "run") ? until : null
}

export const deleteFinished = (state: MailboxesState, request: Payload<"DeleteFinished">, now: number) => {
  const { before, limit, millis, type } = request
  let next = Deduplication.refresh(state, now, millis)
  let count = 0
  for (const [[, , id]] of SortedMap.range(state.finished, { from: [type], to: [type, before] })) {
    if (count >= limit) break
    next = file(next, id, undefined)
    count++
  }
  return [next, count] as const
}

/** All parts of the same workflow, the run itself last. While it is there, no part runs again. */
const partsOf = (state: MailboxesState, part: Request, id: string): ReadonlyArray<string> => {
  if (!isOfWorkflow(part)) return [id]
  const [runs, others]: [Array<string>, Array<string>] = [[], []]
  for (const each of idsOf(state, part.entity, "Workflow/", true)) {
    const request = find(state, each)
    if (request !== undefined) (isRun(request) ? runs : others).push(each)
  }
  return [...others, ...runs]
}

/** Forgets the workflow of a part whose time is over, or leaves that to a part that is kept for longer. */
const forget = (state: MailboxesState, id: string, now: number, most: number): readonly [MailboxesState, number] => {
  const request = find(state, id)
  if (request === undefined) return [state, 0]
  const parts = partsOf(state, request, id)
  const isOver = parts.every((each) => (find(state, each)?.keepUntil ?? Infinity) <= now)
  if (!isOver) return [file(state, id, { ...request, keepUntil: 0 }), 1]
  const gone = parts.slice(0, most)
  const next = gone.reduce((before, each) => file(before, each, undefined), state)
  const last = parts.at(-1) ?? id
  const rest = find(next, last)
  // The last part brings the others back here.
  return [rest === undefined ? next : file(next, last, { ...rest, keepUntil: now }), gone.length]
}

/** When the cluster next forgets something. */
export const due = ({ forgetsFrom, kept }: MailboxesState): number =>
  Option.match(SortedMap.first(kept), {
    onNone: () => Number.POSITIVE_INFINITY,
    onSome: ([[until]]) => Math.max(until, forgetsFrom)
  })

export const onDue = (state: MailboxesState, now: number): MailboxesState => {
  let next = Deduplication.refresh(state, now)
  for (let left = bite; left > 0;) {
    const first = Option.getOrUndefined(SortedMap.first(next.kept))
    if (first === undefined || first[0][0] > now) break
    const [after, count] = forget(next, first[0][1], now, left)
    next = after
    left -= Math.max(1, count)
  }
  return { ...next, forgetsFrom: now + pause }
}

/**
 * Keeps the responses of a member small enough for the way to the client.
 *
 * A response has the first outcomes that fit, and the client asks for the others. So what succeeds alone succeeds
 * together with others. What does not even fit alone is replaced by the reason.
 */
import * as Text from "../../../shared/Text.ts"
import * as BatchLimits from "../../primitives/batchLimits.ts"
import { weightOf } from "../../primitives/sizeEstimate.ts"
import { type News, type Outcome, type Response, write } from "../protocol/clientMessages.ts"

/** About how many bytes a response has at most, unless a single outcome has more. */
export const mostBytes = 1024 * 1024
const limits = { count: Number.POSITIVE_INFINITY, bytes: mostBytes }

/** Most outcomes are short answers, and to weigh the object around one would take longer than to weigh the answer. */
// Untested: the result is about the same.
export const sizeOf = (outcome: Outcome): number => weightOf("ok" in outcome ? outcome.ok : outcome)

/** Returns the first items that fit into one response: at least one, if there is any. */
export const fitting = <A>(items: ReadonlyArray<A>, size: (item: A) => number = weightOf): ReadonlyArray<A> =>
  BatchLimits.fitting(items, limits, size)

/** Makes a function that tells whether the first outcomes that are known fill a response. */
export const fillsWith = (outcomes: ReadonlyArray<Outcome | undefined>): () => boolean => {
  let bytes = 0
  let place = 0
  return () => {
    for (; place < outcomes.length; place++) {
      const outcome = outcomes[place]
      if (outcome === undefined) break
      bytes += sizeOf(outcome)
    }
    return bytes > mostBytes
  }
}

/** How the outcomes of a request may be made fewer. */
export interface Form {
  /** The request had commands, and so has changed something. */
  readonly isChange: boolean
  /** The client takes a response with the first outcomes alone for a response to all its commands. */
  readonly needsAll: boolean
}

const firstHalf = <A>(items: ReadonlyArray<A>): ReadonlyArray<A> => items.slice(0, Math.ceil(items.length / 2))

const fewerOutcomes = (outcomes: ReadonlyArray<Outcome>, bytes: number, form: Form): ReadonlyArray<Outcome> => {
  const count = outcomes.filter((outcome) => !("lost" in outcome)).length
  if (count <= 1) {
    const what = form.isChange ? "the command took effect. Its reply" : "the answer"
    const died = `${what} has ${bytes} bytes, more than a message of the transport can carry`
    return outcomes.map((outcome) => "lost" in outcome ? outcome : { died })
  }
  if (!form.needsAll) return firstHalf(outcomes)
  let left = Math.ceil(count / 2)
  return outcomes.map((outcome) => "lost" in outcome || left-- > 0 ? outcome : { lost: true })
}

/** A change that fits into no message is missed: the client reads what it needs by a query, and goes on behind it. */
const fewerNews = (news: News, bytes: number): News => {
  const { changes = [], outcomes } = news
  if (outcomes !== undefined) {
    return { ...news, outcomes: fewerOutcomes(outcomes, bytes, { isChange: false, needsAll: false }) }
  }
  const [only] = changes
  if (only === undefined) return news
  if (changes.length === 1) return { changes: [{ _tag: "Missed", at: only.at }], at: only.at }
  const first = firstHalf(changes)
  return { changes: first, at: first[first.length - 1]?.at ?? only.at }
}

const smaller = (response: Response, bytes: number, form: Form): Response => {
  const { any, outcomes } = response
  if (outcomes !== undefined) return { ...response, outcomes: fewerOutcomes(outcomes, bytes, form) }
  if (any === undefined) return { ...response, ...fewerNews(response, bytes) }
  const [only] = any
  if (only === undefined || any.length > 1) return { ...response, any: firstHalf(any) }
  return { ...response, any: [[only[0], fewerNews(only[1], bytes)]] }
}

/** Writes a response with at most `limit` bytes. */
export const writeWithin = (response: Response, limit: number, form: Form): string => {
  let left = response
  let text = write(left)
  // Quicker: no character takes more than three bytes, so most responses need not be encoded to be measured.
  for (let bytes = 0; text.length * 3 > limit && (bytes = Text.encode(text).length) > limit;) {
    left = smaller(left, bytes, form)
    const shorter = write(left)
    if (shorter.length >= text.length) break
    text = shorter
  }
  return text
}

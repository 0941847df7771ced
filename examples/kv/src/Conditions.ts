/**
 * Conditional requests: `If-Match` and `If-None-Match`.
 *
 * A value's ETag is the index of the entry that wrote it, so two writes of the same value have different ETags.
 */
import type { IncomingHttpHeaders } from "node:http"
import type { Condition } from "./Kv.ts"

export const tagOf = (index: number): string => `"${index}"`

/** An index, with or without quotes. Proxies that compress a response weaken its ETag: `W/"7"`. */
const strong = /^"?(\d{1,15})"?$/
const strongOrWeak = /^(?:W\/(?="))?"?(\d{1,15})"?$/

/** The indexes in a list of ETags. An ETag that is not an index matches no value. */
const indexesIn = (tags: string, pattern: RegExp): ReadonlyArray<number> =>
  (tags.match(/(?:W\/)?"[^"]*"|[^\s,]+/g) ?? []).flatMap((tag) => {
    const [, index] = pattern.exec(tag) ?? []
    return index === undefined ? [] : [Number(index)]
  })

/** Strong comparison: a weak ETag matches no value (RFC 9110, §13.1.1). */
const matching = (tags: string): Condition =>
  tags.trim() === "*" ? { _tag: "Exists" } : { _tag: "OneOf", indexes: indexesIn(tags, strong) }

/** Weak comparison: a weak ETag matches like a strong one (§13.1.2). */
const notMatching = (tags: string): Condition =>
  tags.trim() === "*" ? { _tag: "Missing" } : { _tag: "NoneOf", indexes: indexesIn(tags, strongOrWeak) }

export interface Conditions {
  readonly match: Condition | undefined
  readonly noneMatch: Condition | undefined
}

export const of = (headers: IncomingHttpHeaders): Conditions => ({
  match: headers["if-match"] === undefined ? undefined : matching(headers["if-match"]),
  noneMatch: headers["if-none-match"] === undefined ? undefined : notMatching(headers["if-none-match"])
})

export const list = ({ match, noneMatch }: Conditions): ReadonlyArray<Condition> =>
  [match, noneMatch].filter((condition) => condition !== undefined)

/** Lists keys for the dashboard with a stale read: one page at a time, with long values truncated. */
import { Effect } from "effect"
import { SortedMap } from "effect-raft"
import type * as Replicated from "effect-raft/Replicated"
import * as Answer from "./Answer.ts"
import type * as Kv from "./Kv.ts"
import * as Listing from "./Listing.ts"
import { type Listed, maxListed, maxShown } from "./page/Listed.ts"
import type * as Route from "./Route.ts"

export const answer = (
  kv: Kv.Kv["Service"],
  route: Route.Preview
): Effect.Effect<Answer.Answer, Replicated.RequestError> =>
  Effect.gen(function*() {
    const { entries } = yield* kv.All({}, { consistency: "stale" })
    const found: Array<Listed["entries"][number]> = []
    let hasMore = false
    for (const [key, { index, value }] of Listing.find(entries, route)) {
      hasMore = found.length === maxListed
      if (hasMore) break
      found.push({ key, start: value.slice(0, maxShown).toWellFormed(), length: value.length, index })
    }
    const listed: Listed = { entries: found, hasMore, total: SortedMap.size(entries) }
    return Answer.json(listed)
  })

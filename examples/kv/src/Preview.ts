/** Lists keys for the dashboard with a stale read: one page at a time, with long values truncated. */
import { Effect } from "effect"
import { SortedMap } from "effect-raft"
import type * as Replicated from "effect-raft/Replicated"
import type * as Kv from "./Kv.ts"
import * as Listing from "./Listing.ts"
import { type KeyPage, maxListed, maxShown } from "./page/KeyPage.ts"
import * as Reply from "./Reply.ts"
import type * as Route from "./Route.ts"

export const respond = (
  kv: Kv.Kv["Service"],
  route: Route.Preview
): Effect.Effect<Reply.Reply, Replicated.RequestError> =>
  Effect.gen(function*() {
    const { entries } = yield* kv.All({}, { consistency: "stale" })
    const found: Array<KeyPage["entries"][number]> = []
    let hasMore = false
    for (const [key, { index, value }] of Listing.find(entries, route)) {
      hasMore = found.length === maxListed
      if (hasMore) break
      found.push({ key, start: value.slice(0, maxShown).toWellFormed(), length: value.length, index })
    }
    const listed: KeyPage = { entries: found, hasMore, total: SortedMap.size(entries) }
    return Reply.json(listed)
  })

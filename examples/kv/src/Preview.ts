/**
 * Lists keys for the dashboard: one page at a time, with long values truncated. The read is linearizable if possible.
 * Otherwise it is a stale read, and the response is marked as stale.
 */
import { Effect, Option } from "effect"
import { SortedMap } from "effect-raft"
import type * as Raft from "effect-raft/Raft"
import type * as Replicated from "effect-raft/Replicated"
import { Buffer } from "node:buffer"
import type * as Kv from "./Kv.ts"
import * as Listing from "./Listing.ts"
import { type KeyPage, maxListed, maxShown } from "./page/KeyPage.ts"
import * as Reply from "./Reply.ts"
import type * as Route from "./Route.ts"

/** How long to wait for a linearizable read. */
const confirmTimeout = "1 second"

/** The first `maxShown` code points. */
const startPattern = new RegExp(`^.{0,${maxShown}}`, "su")

const entryOf = (key: string, { index, value }: Kv.Written): KeyPage["entries"][number] => {
  const start = startPattern.exec(value)?.[0] ?? ""
  return { key, start, fullBytes: start === value ? null : Buffer.byteLength(value), index }
}

const pageOf = ({ entries }: Kv.Snapshot, route: Route.Preview, staleNode: string | null): KeyPage => {
  const found: Array<KeyPage["entries"][number]> = []
  let hasMore = false
  for (const [key, written] of Listing.find(entries, route)) {
    hasMore = found.length === maxListed
    if (hasMore) break
    found.push(entryOf(key, written))
  }
  return { entries: found, hasMore, total: SortedMap.size(entries), staleNode }
}

export const respond = (
  kv: Kv.Kv["Service"],
  raft: Raft.Raft["Service"],
  route: Route.Preview
): Effect.Effect<Reply.Reply, Replicated.RequestError> =>
  Effect.gen(function*() {
    const { id, leader } = yield* raft.status
    const current = leader === undefined
      ? Option.none()
      : yield* Effect.option(Effect.timeout(kv.All({}), confirmTimeout))
    if (Option.isSome(current)) return Reply.json(pageOf(current.value, route, null))
    return Reply.json(pageOf(yield* kv.All({}, { consistency: "stale" }), route, id))
  })

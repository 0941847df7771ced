/**
 * Streams a node's status as server-sent events, initially and on every change.
 *
 * Role, term and leader changes are sent immediately. The commit index changes with every command, so it is sent at
 * most four times per second.
 */
import { type Effect, Schedule, Stream } from "effect"
import type * as Raft from "effect-raft/Raft"
import type { Peers } from "./Peers.ts"
import type * as Reply from "./Reply.ts"
import * as Status from "./Status.ts"
import { event, type Watchers } from "./Watchers.ts"

export const ticks = Stream.fromSchedule(Schedule.spaced("250 millis"))

/** The nodes' HTTP addresses, initially and whenever they change. */
export const addresses = (peers: Peers): Stream.Stream<string> =>
  Stream.fromEffect(peers.all).pipe(
    Stream.concat(Stream.mapEffect(ticks, () => peers.all)),
    Stream.map((all) => event("nodes", JSON.stringify(all))),
    Stream.changes
  )

/** A response that streams the events until the client disconnects. */
export const watch = (
  raft: Raft.Raft["Service"],
  peers: Peers,
  watchers: Watchers
): Effect.Effect<Reply.Reply, Reply.Rejection> => {
  // A status from `raft.changes` may already be stale, so read `raft.status` again.
  const statuses = Stream.merge(raft.changes, ticks).pipe(
    Stream.mapEffect(() => raft.status),
    Stream.map((status) => event("status", Status.print(status))),
    Stream.changes
  )
  return watchers.respond(Stream.merge(addresses(peers), statuses))
}

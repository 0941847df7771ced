/**
 * Admits a removed member's ID only for its original disk; see `RemovedMembers`. The leader connects to the node before
 * the change, and reads the disk ID from its handshake.
 */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../engine/data/LogPosition.ts"
import type { Change, Member } from "../../engine/data/membership/Membership.ts"
import * as RemovedMembers from "../../engine/data/membership/RemovedMembers.ts"
import type { State } from "../../engine/data/State.ts"
import { MembershipError } from "../../RaftError.ts"
import type { Connection } from "../../Transport.ts"
import { isConnected } from "../driver/peers/channels.ts"
import type { Contacts } from "../driver/peers/contacts.ts"

/** How often to check for the node's handshake, and for how long, in milliseconds. */
const pollInterval = 50
const handshakeTimeout = 3000

/** Returns the disk ID of a running node. `peers` alone is not enough, because it also lists past connections. */
const awaitDisk = Effect.fnUntraced(function*({ notes, peers }: Connection, id: NodeId) {
  for (let waited = 0; waited < handshakeTimeout; waited += pollInterval) {
    const peer = isConnected(notes, id) ? (yield* peers).find((each) => each.id === id) : undefined
    if (peer !== undefined) return peer.incarnation
    yield* Effect.sleep(pollInterval)
  }
  return undefined
})

/** Returns the change with each returning member bound to its disk. A follower leaves the check to the leader. */
export const admit = (
  { id: own, leader = own, log }: State,
  change: Change,
  connection: Connection,
  connectTo: Contacts["connectTo"]
): Effect.Effect<Change, MembershipError> => {
  const bind = Effect.fnUntraced(function*(member: Member) {
    const { address, id } = member
    const incarnation = leader === own && id !== own ? RemovedMembers.diskOf(log, id) : undefined
    if (incarnation === undefined) return member
    const found = member.incarnation ??
      (yield* Effect.scoped(Effect.andThen(connectTo(member), awaitDisk(connection, id))))
    if (found === incarnation) return { ...member, incarnation }
    const problem = found === undefined ? "does not respond" : "has a different disk"
    const detail = `${id} was removed, and can return only while it runs on its original disk, but the node at ` +
      `${address} ${problem}. A node with a new disk needs an ID that has never been used`
    return yield* new MembershipError({ reason: "Invalid", detail })
  })
  if ("member" in change) return Effect.map(bind(change.member), (member) => ({ ...change, member }))
  if (change._tag !== "Replace") return Effect.succeed(change)
  return Effect.map(Effect.forEach(change.members, (member) => bind(member)), (members) => ({ ...change, members }))
}

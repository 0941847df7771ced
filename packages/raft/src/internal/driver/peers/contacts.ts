/**
 * The nodes that this node connects to. A removed node's log may lack the latest membership, so such a node also
 * connects to the members that a peer has reported (`State.successors`).
 */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Log from "../../../engine/data/Log.ts"
import { type Member, reachable } from "../../../engine/data/membership/Membership.ts"
import type { State } from "../../../engine/data/State.ts"
import * as ClosedPipes from "../../../shared/ClosedPipes.ts"
import type { PeerList } from "../../../shared/PeerList.ts"
import type { Connection } from "../../../Transport.ts"
import type { Current } from "../engineState.ts"

export interface Contacts {
  /** Must be called when the membership or `successors` has changed. */
  readonly setMembers: (state: State) => Effect.Effect<void>
  /** Connects to a node that is not a member, until the scope closes. */
  readonly connectTo: (node: Member) => Effect.Effect<void, never, Scope.Scope>
}

/** The fallback addresses, which may be newer than those in the log, come from `peers` or the `initial` members. */
export const makeContacts = (
  connection: Connection,
  current: Current,
  peers: PeerList | undefined,
  initial: ReadonlyArray<Member>
): Contacts => {
  const guests: Array<Member> = []
  const setMembers = ({ id: self, log, successors }: State) => {
    const membership = Log.membership(log)
    ClosedPipes.tolerateInCluster(self, membership, connection)
    const all = [...reachable(membership), ...successors?.members ?? [], ...guests]
    const members = Arr.dedupeWith(all, (one, other) => one.id === other.id)
    const listed = peers && members.flatMap(({ id }) => peers.addressesOf(id).map((address) => ({ id, address })))
    return connection.setMembers(members, listed ?? initial)
  }
  const update = (change: () => unknown) => Effect.andThen(Effect.sync(change), () => setMembers(current.state))
  return {
    setMembers,
    connectTo: (node) =>
      Effect.acquireRelease(update(() => guests.push(node)), () => update(() => guests.splice(guests.indexOf(node), 1)))
  }
}

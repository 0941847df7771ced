/** Validates peer handshakes: accepts the peer, or rejects it with advice for the operator. */
import * as Log from "../../data/Log.ts"
import * as Membership from "../../data/membership/Membership.ts"
import type { Peer } from "../../data/Peer.ts"
import type { State } from "../../data/State.ts"
import * as Bootstrap from "./Bootstrap.ts"
import { confirmedOrigin, identityOf, learnPast, unknownOrigin, update } from "./ClusterId.ts"

/** The metadata from a peer's handshake. */
type Handshake = Pick<Peer, "id" | "incarnation" | "past">

/**
 * Returns the reason for rejecting a peer, with advice for the operator, or `undefined` to accept the peer. `isDialled`
 * means that this node opened the connection. A member with a replaced disk may still connect to this node, so that the
 * leader can instruct it to stop.
 */
export const validatePeer = (
  { id: own, log }: State,
  { id, incarnation, past }: Handshake,
  isDialled: boolean
): string | undefined => {
  const origin = confirmedOrigin(log)
  if (origin === undefined) return undefined
  if (past === undefined) return `${id} runs a version that cannot read the log of this cluster. Upgrade ${id}.`
  if (past.origin > unknownOrigin && past.origin !== origin) {
    return `${id} has data from a different cluster than ${own}. Keep the node whose data you need, restart the other ` +
      "with an empty disk and without `bootstrap`, then add it; or correct the address."
  }
  const disk = Membership.find(Log.membership(log), id)?.incarnation
  if (isDialled && disk !== undefined && disk !== incarnation) {
    return `The address of ${id} points to a node with a different disk. Correct the address, or remove ${id} and add ` +
      "the new node under a new id."
  }
  return past.origin === unknownOrigin && disk !== incarnation
    ? `${id} has data from an unknown cluster, or was removed. Start it with an empty disk under a new id.`
    : undefined
}

/** Why this node rejects the peer, or why the two nodes cannot bootstrap a cluster together. */
const conflictWith = (state: State, peer: Handshake, isDialled: boolean): string | undefined =>
  validatePeer(state, peer, isDialled) ?? (Bootstrap.hasOtherInitialMembers(state, peer.past?.founders ?? 0)
    ? `${peer.id} has different initial members than ${state.id}. Give every initial member exactly the same list.`
    : undefined)

/** The recorded rejections that still apply. A later removal or bootstrap can make a rejection obsolete. */
export const currentRejections = (state: State): ReadonlyArray<string> =>
  identityOf(state).objections.flatMap(({ sentence: reason, told }) =>
    told === undefined ? reason : conflictWith(state, told.peer, told.isDialled) ?? []
  )

/** Records a peer's handshake, whether or not `validatePeer` rejects the peer. */
export const recordPeer = (state: State, peer: Peer, isDialled: boolean): State => {
  const { id, incarnation, past } = peer
  const rejection = validatePeer(state, peer, isDialled)
  const reason = conflictWith(state, peer, isDialled)
  const { objections } = identityOf(state)
  const known = objections.find((each) => each.id === id)
  const others = objections.filter((each) => each.id !== id).slice(-maxRejections)
  const recorded = known?.sentence === reason
    ? state
    : update(state, {
      objections: reason === undefined
        ? others
        : [...others, { id, sentence: reason, told: { peer: { id, incarnation, past }, isDialled } }]
    })
  const withDisk = rememberDisk(recorded, peer)
  return rejection !== undefined || past === undefined || !isDialled
    ? withDisk
    : learnPast(withDisk, id, incarnation, past)
}

/**
 * Stores the disk ID of a member whose log has no cluster ID yet, for `LogFormatUpgrade`. If the member misses the
 * upgrade entry, its peers can recognize it only by its disk ID.
 */
const rememberDisk = (state: State, { id, incarnation, past }: Peer): State => {
  const { disks = [] } = identityOf(state)
  const isOld = past?.origin === unknownOrigin && confirmedOrigin(state.log) === undefined
  const isKnown = disks.some((disk) => disk.id === id && disk.incarnation === incarnation)
  if (!isOld || isKnown || Membership.find(Log.membership(state.log), id) === undefined) return state
  return update(state, { disks: [...disks.filter((disk) => disk.id !== id), { id, incarnation }] })
}

/** Peers can claim arbitrary IDs, so only this many rejections are kept, plus the one being added. */
const maxRejections = 15

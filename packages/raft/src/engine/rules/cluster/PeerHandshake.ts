/**
 * What a node makes of another that introduces itself: accepts it, or refuses it with a sentence that tells what to do.
 */
import * as Log from "../../data/Log.ts"
import * as Membership from "../../data/membership/Membership.ts"
import type { Peer } from "../../data/Peer.ts"
import type { State } from "../../data/State.ts"
import * as Bootstrap from "./Bootstrap.ts"
import { confirmedOrigin, identityOf, learnPast, unknownOrigin, update } from "./ClusterId.ts"

/** What a peer has told of itself. */
type Told = Pick<Peer, "id" | "incarnation" | "past">

/**
 * Why this node refuses a peer, in a sentence that tells an operator what to do; undefined if it accepts the peer. A
 * member whose disk was lost comes with another disk, and is accepted if it dials: the leader then tells it to stop.
 */
export const judge = (
  { id: own, log }: State,
  { id, incarnation, past }: Told,
  isDialled: boolean
): string | undefined => {
  const origin = confirmedOrigin(log)
  if (origin === undefined) return undefined
  if (past === undefined) return `${id} runs a version that cannot read the log of this cluster. Upgrade ${id}.`
  if (past.origin > unknownOrigin && past.origin !== origin) {
    return `${id} holds the data of another cluster than ${own}. Keep the node whose data you need, start the other one ` +
      "on an empty disk and without `bootstrap`, then add it; or correct the address."
  }
  const disk = Membership.find(Log.membership(log), id)?.incarnation
  if (isDialled && disk !== undefined && disk !== incarnation) {
    return `The address of ${id} leads to a node with another disk. Correct the address, or remove ${id} and add ` +
      "the new node under a new id."
  }
  return past.origin === unknownOrigin && disk !== incarnation
    ? `${id} holds data of unknown origin, or was removed. Start it on an empty disk, under a new id.`
    : undefined
}

/** What keeps this node and a peer apart: it refuses the peer, or the two cannot found a cluster. */
const objectionTo = (state: State, peer: Told, isDialled: boolean): string | undefined =>
  judge(state, peer, isDialled) ?? (Bootstrap.hasOtherFounders(state, peer.past?.founders ?? 0)
    ? `${peer.id} was given other founders than ${state.id}. Give every founder the same list, letter by letter.`
    : undefined)

/** The objections that still hold, although members may have been removed or a cluster founded since. */
export const objectionsNow = (state: State): ReadonlyArray<string> =>
  identityOf(state).objections.flatMap(({ sentence, told }) =>
    told === undefined ? sentence : objectionTo(state, told.peer, told.isDialled) ?? []
  )

/** Records a peer that has introduced itself, whether or not `judge` refuses it. */
export const meet = (state: State, peer: Peer, isDialled: boolean): State => {
  const { id, incarnation, past } = peer
  const refusal = judge(state, peer, isDialled)
  const sentence = objectionTo(state, peer, isDialled)
  const { objections } = identityOf(state)
  const known = objections.find((each) => each.id === id)
  const others = objections.filter((each) => each.id !== id).slice(-maxObjections)
  const noted = known?.sentence === sentence
    ? state
    : update(state, {
      objections: sentence === undefined
        ? others
        : [...others, { id, sentence, told: { peer: { id, incarnation, past }, isDialled } }]
    })
  const met = rememberDisk(noted, peer)
  return refusal !== undefined || past === undefined || !isDialled ? met : learnPast(met, id, incarnation, past)
}

/**
 * Remembers the disk of a member of an older version. Once the cluster has an origin, a log without one is accepted
 * only on a disk that the membership names.
 */
const rememberDisk = (state: State, { id, incarnation, past }: Peer): State => {
  const { disks = [] } = identityOf(state)
  const isOld = past?.origin === unknownOrigin && confirmedOrigin(state.log) === undefined
  const isKnown = disks.some((disk) => disk.id === id && disk.incarnation === incarnation)
  if (!isOld || isKnown || Membership.find(Log.membership(state.log), id) === undefined) return state
  return update(state, { disks: [...disks.filter((disk) => disk.id !== id), { id, incarnation }] })
}

/** Names can be made up, so only the newest objections are kept, beside the one that is added. */
const maxObjections = 15

/**
 * The gate: the entry behind which the log may hold new kinds of entries.
 *
 * Versions that know no formats cannot read it, and so get no further. The leader writes it once all members can read
 * format 1. It is the membership in force, written again with the format and the origin of the cluster. In a new
 * cluster it is the first entry.
 */
import * as Log from "../../data/Log.ts"
import type { NodeId } from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import type { Reader } from "../../data/Peer.ts"
import * as Progress from "../../data/Progress.ts"
import type { State } from "../../data/State.ts"
import { confirmedOrigin, identityOf, update } from "./ClusterId.ts"

/** The disk of a member, as it was written down, as a leader has seen it, or as the member told it. */
const diskOf = (state: State, member: Membership.Member): number | undefined => {
  const { id, incarnation, role } = state
  if (member.incarnation !== undefined) return member.incarnation
  if (member.id === id) return incarnation
  const seen = role._tag === "Leader" ? Progress.find(role.progress, member.id)?.incarnation : undefined
  return seen ?? identityOf(state).disks?.find((disk) => disk.id === member.id)?.incarnation
}

/**
 * The members that cannot read format 1 as far as this node knows. One that has never taken part, so that no disk of it
 * is known, is not waited for: otherwise a new cluster with a node missing could write nothing new.
 */
export const cannotReadFormat = (state: State): ReadonlyArray<NodeId> => {
  const { readers } = identityOf(state)
  const canRead = (member: Membership.Member) => {
    const reader = readers.find(({ id }) => id === member.id)
    if (reader !== undefined) return reader.format >= 1
    return state.incarnation !== undefined && diskOf(state, member) === undefined
  }
  return Membership.reachable(Log.membership(state.log)).filter((member) => !canRead(member)).map(({ id }) => id)
}

/**
 * Whether a leader will soon know the disk of a connected member. The gate names the disks of all members with a log:
 * afterwards a log without origin is accepted only on those disks.
 */
const isDiskExpected = (state: State): boolean =>
  state.role._tag === "Leader" && state.incarnation !== undefined
  && state.role.progress.some(({ heardAt, id, incarnation }) =>
    incarnation === undefined && state.now - heardAt < state.settings.electionTimeout
    && identityOf(state).readers.some((reader) => reader.id === id)
    && Membership.find(Log.membership(state.log), id)?.incarnation === undefined
  )

/**
 * The shortest election timeout of all members. As long as some have not told theirs, the time that was agreed on
 * before cannot become longer.
 */
const electionTimeoutOfAll = (state: State): number => {
  const { electionTimeout: agreed, members } = Log.membership(state.log)
  const { readers } = identityOf(state)
  const told = members.map(({ id }) =>
    id === state.id ? state.settings.electionTimeout : readers.find((reader) => reader.id === id)?.electionTimeout
  )
  const known = [state.settings.electionTimeout, ...told.filter((each) => each !== undefined)]
  return Math.min(...known, ...(agreed !== undefined && told.includes(undefined) ? [agreed] : []))
}

/**
 * Whether the members must agree on another election timeout. Every step checks this, and it is almost never the case.
 */
const isElectionTimeoutNew = (state: State): boolean => {
  const { electionTimeout } = Log.membership(state.log)
  let isSame = state.settings.electionTimeout === electionTimeout
  for (const { electionTimeout: told = electionTimeout } of identityOf(state).readers) {
    isSame &&= told === electionTimeout
  }
  return !isSame && electionTimeoutOfAll(state) !== electionTimeout
}

/**
 * Whether the leader is to write the membership again: with the format and the origin, or later with another election
 * timeout.
 */
export const isGateDue = (state: State): boolean => {
  if (Log.membership(state.log).format !== undefined) return isElectionTimeoutNew(state)
  const { drawn, readers } = identityOf(state)
  return drawn > 0 && readers.length > 0 && cannotReadFormat(state).length === 0 && !isDiskExpected(state)
}

/**
 * The membership in force, with the format, the origin and the disks of the members. The origin is the one that members
 * tell, or else the one that this node has drawn.
 */
export const gateOf = (state: State): Membership.Membership => {
  const { drawn, told } = identityOf(state)
  const membership = Log.membership(state.log)
  const disks = new Map(membership.members.map((member) => [member.id, diskOf(state, member)]))
  const origin = confirmedOrigin(state.log) ?? membership.origin ?? (told > 0 ? told : drawn)
  const electionTimeout = electionTimeoutOfAll(state)
  return { ...Membership.record(membership, (id) => disks.get(id)), format: 1, origin, electionTimeout }
}

/** Records what nodes can read, this one included. */
export const learnFormats = (state: State, readers: ReadonlyArray<Reader>): State => {
  const known = new Map(identityOf(state).readers.map((reader) => [reader.id, reader]))
  const isKnown = ({ electionTimeout, format, id }: Reader) => {
    const reader = known.get(id)
    return reader?.format === format && reader.electionTimeout === electionTimeout
  }
  return known.size === readers.length && readers.every(isKnown) ? state : update(state, { readers })
}

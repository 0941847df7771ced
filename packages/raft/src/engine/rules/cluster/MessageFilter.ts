/**
 * Which nodes are heard at all, before any rule looks at what they say.
 *
 * A member is known by its id and by its disk. A node that comes under a member's id with another disk has forgotten
 * what that member promised, and must not be counted as it (openraft#2002). A node that was given up when a membership
 * was forced (`LastResort`) may not know it yet, and is told.
 */
import type { Receive } from "../../data/Input.ts"
import * as Log from "../../data/Log.ts"
import { epochOf, type NodeId } from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import { type Disowned, isConsistent } from "../../data/Message.ts"
import { halt, lasting, type Next, next, send } from "../../data/Next.ts"
import * as Progress from "../../data/Progress.ts"
import { isLeader, type State } from "../../data/State.ts"
import * as Roles from "../election/Roles.ts"
import * as ClusterId from "./ClusterId.ts"

/**
 * What this node does with a message that it does not hear, and undefined for a message that it hears. Ignored are
 * messages in its own name, damaged ones, and those of other clusters.
 */
export const refuseMessage = (state: State, receive: Receive): Next | undefined => {
  const { message } = receive
  if (message.from === state.id || !isConsistent(message)) return next(state)
  if (isStranger(state, receive)) return refuseStranger(state, receive)
  if (isGivenUp(state, receive)) return tellGivenUp(state, message.from)
  return ClusterId.isHeard(state, receive) ? undefined : next(state)
}

/** Whether the sender comes with another disk than the one that it is known by. */
export const isStranger = (state: State, { incarnation, message: { from } }: Receive): boolean =>
  incarnation !== undefined && hasOtherDisk(state, from, incarnation)

/** Whether a node is known by another disk than `incarnation`. */
export const hasOtherDisk = (state: State, id: NodeId, incarnation: number): boolean => {
  const known = Membership.find(Log.membership(state.log), id)?.incarnation ?? diskSeen(state, id)
  return known !== undefined && known !== incarnation
}

/** The disk on which a leader has heard a member, while the membership does not name it yet. */
const diskSeen = (state: State, id: NodeId): number | undefined =>
  isLeader(state) ? Progress.find(state.role.progress, id)?.incarnation : undefined

/** Records a node with another disk. A leader tells it to stop. */
const refuseStranger = (state: State, { incarnation = 0, message: { from } }: Receive): Next => {
  const strangers = [...state.strangers.filter(({ id }) => id !== from), { id: from, incarnation, at: state.now }]
  const noted = { ...state, strangers }
  if (state.role._tag !== "Leader") return next(noted)
  const header = { _tag: "Disowned", from: state.id, term: state.term } as const
  return next(noted, send(state, from, { ...header, reason: "Incarnation", incarnation }))
}

/** Whether a leader hears a node of an earlier epoch that the forced membership has no place for. */
const isGivenUp = (state: State, { message: { from, term } }: Receive): boolean =>
  term < state.term && isLeader(state) && epochOf(term) < epochOf(state.term)
  && Membership.find(Log.membership(state.log), from) === undefined

const tellGivenUp = (state: State, to: NodeId): Next => {
  const header = { _tag: "Disowned", from: state.id, term: state.term } as const
  return next(state, send(state, to, { ...header, reason: "Epoch", incarnation: undefined }))
}

/** Remembers on which disk a leader has heard a member, so that it can be written down. */
export const noteDisk = (state: State, { incarnation, message: { from } }: Receive): State => {
  if (!isLeader(state) || incarnation === undefined) return state
  const isNew = state.role.progress.some((each) => each.id === from && each.incarnation !== incarnation)
  return isNew ? Roles.updateMember(state, from, (progress) => ({ ...progress, incarnation })) : state
}

/**
 * This node has no place in the cluster any more. If the members know another disk by its id, it stops: that disk had
 * promised things that this node knows nothing of. If it was given up in an earlier epoch, it has learnt the new term
 * from this message, and takes part in nothing (`Roles.isFenced`).
 */
export const onDisowned = (state: State, { from, incarnation, reason }: Disowned): Next => {
  const isMeant = reason === "Incarnation" && incarnation !== undefined && incarnation === state.incarnation
  if (!isMeant) return next(state)
  const lost = `${from} knows ${state.id} by another disk, which is lost here with all it had promised`
  return halt(`${lost}: use another id`, lasting)
}

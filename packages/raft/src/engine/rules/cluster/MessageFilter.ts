/**
 * Filters messages by sender before any rule handles them.
 *
 * A member is identified by its node ID and disk ID. A node that uses a member's ID with a different disk has lost that
 * member's votes and acknowledged entries, and must not be counted as that member (openraft#2002). A node removed by a
 * forced membership (`LastResort`) may be unaware of the removal, so the leader notifies it.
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
 * Returns the result of rejecting a message, or `undefined` if the message is accepted. Messages with this node's own
 * ID, corrupt messages and messages from other clusters are dropped silently.
 */
export const rejectMessage = (state: State, receive: Receive): Next | undefined => {
  const { message } = receive
  if (message.from === state.id || !isConsistent(message)) return next(state)
  if (hasDiskMismatch(state, receive)) return rejectDiskMismatch(state, receive)
  if (isRemovedByForce(state, receive)) return notifyRemovedByForce(state, message.from)
  return ClusterId.isAccepted(state, receive) ? undefined : next(state)
}

export const hasDiskMismatch = (state: State, { incarnation, message: { from } }: Receive): boolean =>
  incarnation !== undefined && hasOtherDisk(state, from, incarnation)

/** Whether `id` is recorded with a disk ID other than `incarnation`. */
export const hasOtherDisk = (state: State, id: NodeId, incarnation: number): boolean => {
  const known = Membership.find(Log.membership(state.log), id)?.incarnation ?? diskSeen(state, id)
  return known !== undefined && known !== incarnation
}

/** The disk ID that the leader has seen for a member, before it is recorded in the membership. */
const diskSeen = (state: State, id: NodeId): number | undefined =>
  isLeader(state) ? Progress.find(state.role.progress, id)?.incarnation : undefined

/** Records a disk ID mismatch. A leader also instructs the sender to stop. */
const rejectDiskMismatch = (state: State, { incarnation = 0, message: { from } }: Receive): Next => {
  const strangers = [...state.strangers.filter(({ id }) => id !== from), { id: from, incarnation, at: state.now }]
  const recorded = { ...state, strangers }
  if (state.role._tag !== "Leader") return next(recorded)
  const header = { _tag: "Disowned", from: state.id, term: state.term } as const
  return next(recorded, send(state, from, { ...header, reason: "Incarnation", incarnation }))
}

/** Whether a disaster recovery removed the sender: it is a non-member from an earlier epoch. Only leaders check. */
const isRemovedByForce = (state: State, { message: { from, term } }: Receive): boolean =>
  term < state.term && isLeader(state) && epochOf(term) < epochOf(state.term)
  && Membership.find(Log.membership(state.log), from) === undefined

const notifyRemovedByForce = (state: State, to: NodeId): Next => {
  const header = { _tag: "Disowned", from: state.id, term: state.term } as const
  return next(state, send(state, to, { ...header, reason: "Epoch", incarnation: undefined }))
}

/** Stores the disk ID that the leader sees for a member, to record it in the membership later. */
export const recordDisk = (state: State, { incarnation, message: { from } }: Receive): State => {
  if (!isLeader(state) || incarnation === undefined) return state
  const isNew = state.role.progress.some((each) => each.id === from && each.incarnation !== incarnation)
  return isNew ? Roles.updateMember(state, from, (progress) => ({ ...progress, incarnation })) : state
}

/**
 * Handles a notice that this node no longer belongs to the cluster. On a disk ID mismatch the node stops, because it
 * lacks the old disk's votes and acknowledged entries. After a forced removal the node has already adopted the
 * message's term, which fences it (`Roles.isFenced`).
 */
export const onDisowned = (state: State, { from, incarnation, reason }: Disowned): Next => {
  const isForThisDisk = reason === "Incarnation" && incarnation !== undefined && incarnation === state.incarnation
  if (!isForThisDisk) return next(state)
  const lost = `${from} has a different disk ID for ${state.id}, whose votes and acknowledged entries are lost`
  return halt(`${lost}: use another id`, lasting)
}

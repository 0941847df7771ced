/**
 * Sending a snapshot to a member that needs entries which the log no longer holds (§5.1, figure 5.3).
 *
 * The snapshot is sent in chunks. Several of them are sent ahead of their answers, as many as the window allows. The
 * member tells how many bytes it has without a gap, and how many of those are on its disk. The window moves with the
 * bytes on disk. A gap shows that a chunk was lost; then single messages find out where to continue. Heartbeats go on
 * between the chunks.
 *
 * A member that has a part of the same snapshot already, perhaps from an earlier leader, says so and is sent the rest.
 * At the end it sends an `AppendReply`: its log agrees up to the last entry of the snapshot.
 */
import type { ChunkUnsent } from "../../data/Input.ts"
import * as Log from "../../data/Log.ts"
import type { NodeId } from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import type { SnapshotReply } from "../../data/Message.ts"
import { type Next, next, send } from "../../data/Next.ts"
import type { Output } from "../../data/Output.ts"
import { hear, type Progress, type Sending } from "../../data/Progress.ts"
import type { Leader, State } from "../../data/State.ts"
import * as Roles from "../election/Roles.ts"

/** Whether the member needs an entry that the log no longer holds. */
export const isNeeded = ({ log }: State, progress: Progress): boolean => progress.next <= log.boundary.index

/** The snapshot as `id` is sent it. A witness keeps no state, so it gets an empty one. */
const snapshotFor = ({ log, snapshot }: State, id: NodeId): Log.Snapshot =>
  Membership.isWitness(Log.membershipOf(log, id), id) ? { ...snapshot, size: 0, checksum: 0 } : snapshot

/**
 * Whether this node was sent a snapshot without the state. That is so for a witness. A node that joins as a witness may
 * not know it yet, because the snapshot can be older than the change that adds it.
 */
export const isWithoutState = ({ id, log }: State, { membership, size }: Log.Snapshot): boolean =>
  Membership.isWitness(Log.membershipOf(log, id), id) || (size === 0 && Membership.find(membership, id) === undefined)

/** When a member has last stored a part of the snapshot that this node sends it; 0 if it sends none. */
export const movedAt = ({ role }: State): number =>
  role._tag === "Leader" ? role.progress.reduce((last, { sending }) => Math.max(last, sending?.movedAt ?? 0), 0) : 0

const newSending = (index: number, now: number): Sending => ({
  index,
  next: 0,
  received: 0,
  stored: 0,
  isProbing: true,
  movedAt: now,
  sentIn: 0
})

/** Sends the chunks that the window allows, and an empty message if a heartbeat is due. */
export const sendSnapshot = (state: State<Leader>, progress: Progress, outputs: Array<Output>): Progress => {
  const snapshot = snapshotFor(state, progress.id)
  const isUnderWay = progress.mode === "snapshot" && progress.sending?.index === snapshot.index
  let current: Progress = isUnderWay ? progress : { ...progress, mode: "snapshot", waiting: true, sending: undefined }
  let sending = (isUnderWay ? progress.sending : undefined) ?? newSending(snapshot.index, state.now)
  const { maxChunksInFlight, snapshotChunkBytes } = state.settings
  const window = Math.min(snapshot.size, sending.stored + maxChunksInFlight * snapshotChunkBytes)
  while (!current.waiting && sending.next < window) {
    const length = Math.min(snapshotChunkBytes, snapshot.size - sending.next)
    outputs.push(chunkMessage(state, current.id, snapshot, sending.next, length))
    sending = { ...sending, next: sending.next + length, sentIn: state.role.sequence }
    current = { ...current, waiting: sending.isProbing, told: state.role.sequence }
  }
  if (!isUnderWay || current.told < state.role.sequence) {
    outputs.push(chunkMessage(state, current.id, snapshot, sending.received, 0))
    current = { ...current, told: state.role.sequence }
  }
  return { ...current, sending }
}

const chunkMessage = (
  state: State<Leader>,
  to: NodeId,
  snapshot: Log.Snapshot,
  offset: number,
  length: number
): Output =>
  send(state, to, {
    _tag: "InstallSnapshot",
    from: state.id,
    term: state.term,
    snapshot,
    offset,
    length,
    sequence: state.role.sequence
  })

/** The member tells how much of the snapshot it has. */
export const onSnapshotReply = (state: State<Leader>, reply: SnapshotReply): Next => {
  if (reply.sequence > state.role.sequence) return next(state)
  return next(Roles.updateMember(state, reply.from, (progress) => {
    const heard = hear(progress, reply.sequence, state.now)
    const { sending } = progress
    if (sending === undefined || sending.index !== reply.index) return heard
    if (reply.received > snapshotFor(state, reply.from).size) return heard
    return { ...heard, ...afterReply(sending, progress, reply, state.now) }
  }))
}

/**
 * What to do after a reply. A reply is *late* if it answers a round that began after the last chunk was sent: then
 * every chunk has arrived, or is lost. The first row that fits counts.
 *
 * | The member has, without a gap | The reply | Then the leader |
 * | --- | --- | --- |
 * | more bytes than before | – | goes on, and no longer probes |
 * | fewer bytes than before | late | begins again from there: the member has restarted |
 * | the same, and no chunk was sent yet | – | begins to send |
 * | the same | answers a chunk after a gap | goes back and probes; if it probes already, it waits |
 * | the same, and more was sent | late | goes back and probes: a chunk was lost |
 * | the same, and nothing more was sent | late | may send again |
 * | the same | – | changes nothing |
 */
const afterReply = (
  sending: Sending,
  { waiting }: Progress,
  reply: SnapshotReply,
  now: number
): Pick<Progress, "sending" | "waiting"> => {
  const { isProbing, received, sentIn } = sending
  const isStored = reply.stored > sending.stored
  const moved = isStored ? { ...sending, stored: reply.stored, movedAt: now } : sending
  if (reply.received > received) {
    const next = Math.max(sending.next, reply.received)
    return { sending: { ...moved, received: reply.received, next, isProbing: false }, waiting: false }
  }
  const isLate = reply.sequence > sentIn
  if (isLate && reply.received < received) {
    const { received, stored } = reply
    return { sending: { ...sending, received, stored, next: received, isProbing: false }, waiting: false }
  }
  const back = { ...moved, next: received, isProbing: true }
  if (isProbing && sentIn === 0) return { sending: { ...back, isProbing: false }, waiting: false }
  const isGap = reply.offset > reply.received
  if (isGap && !isLate) return isProbing ? { sending: moved, waiting } : { sending: back, waiting: false }
  return isLate && sending.next > received
    ? { sending: back, waiting: false }
    : { sending: moved, waiting: waiting && !isLate }
}

/**
 * The transport did not send a chunk. It is sent again once more has arrived, or after the next heartbeat is answered.
 */
export const onChunkUnsent = (state: State<Leader>, { offset, to }: ChunkUnsent): Next =>
  next(Roles.updateMember(state, to, (progress) => {
    const { sending } = progress
    if (sending === undefined || offset >= sending.next) return progress
    return { ...progress, waiting: true, sending: { ...sending, next: Math.max(offset, sending.received) } }
  }))

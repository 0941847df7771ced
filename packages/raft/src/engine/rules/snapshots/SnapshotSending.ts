/**
 * Sends a snapshot to a member whose next entries are compacted or unreadable (§5.1, figure 5.3).
 *
 * Chunks are pipelined within a window. The member reports how many contiguous bytes it has received and how many are
 * durable, and the window advances with the durable bytes. A gap means that a chunk was lost; the leader then sends one
 * message at a time to find where to resume. Heartbeats continue between chunks.
 *
 * A member that already has part of the same snapshot, possibly from an earlier leader, receives only the rest. It
 * acknowledges the complete snapshot with an `AppendReply` for the last included entry.
 */
import type { ChunkUnsent, Unsent } from "../../data/Input.ts"
import * as Log from "../../data/Log.ts"
import type { NodeId } from "../../data/LogPosition.ts"
import * as Membership from "../../data/membership/Membership.ts"
import type { SnapshotReply } from "../../data/Message.ts"
import { type Next, next, send } from "../../data/Next.ts"
import type { Output } from "../../data/Output.ts"
import { hear, type Progress, type Sending } from "../../data/Progress.ts"
import type { Leader, State } from "../../data/State.ts"
import * as Roles from "../election/Roles.ts"

/** Whether the member needs a compacted entry, or is receiving the snapshot in place of unreadable entries. */
export const isNeeded = ({ log }: State, progress: Progress): boolean =>
  progress.next <= log.boundary.index || progress.mode === "snapshot"

/** The snapshot to send to `id`. A witness has no state, so it gets an empty snapshot. */
const snapshotFor = ({ log, snapshot }: State, id: NodeId): Log.Snapshot =>
  Membership.isWitness(Log.membershipOf(log, id), id) ? { ...snapshot, size: 0, checksum: 0 } : snapshot

/**
 * Whether a received snapshot is the empty kind that witnesses get. A joining witness may not be in any membership yet,
 * so an empty snapshot that does not list this node also counts.
 */
export const isWithoutState = ({ id, log }: State, { membership, size }: Log.Snapshot): boolean =>
  Membership.isWitness(Log.membershipOf(log, id), id) || (size === 0 && Membership.find(membership, id) === undefined)

/** When a member last stored part of an outgoing snapshot, or 0 if none is being sent. */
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

/**
 * Starts a transfer in place of unreadable entries, if the member still needs them and the snapshot includes the first.
 */
export const onUnreadable = (state: State<Leader>, { from, to }: Unsent): Next =>
  next(Roles.updateMember(state, to, (progress) => {
    const { index } = state.snapshot
    if (progress.mode === "snapshot" || from <= progress.match || from > index) return progress
    return { ...progress, mode: "snapshot", next: from, waiting: true, sending: newSending(index, state.now) }
  }))

/** Sends the chunks that fit in the window, and an empty chunk if a heartbeat is due. */
export const sendSnapshot = (state: State<Leader>, progress: Progress, outputs: Array<Output>): Progress => {
  const snapshot = snapshotFor(state, progress.id)
  const isInProgress = progress.mode === "snapshot" && progress.sending?.index === snapshot.index
  let current: Progress = isInProgress ? progress : { ...progress, mode: "snapshot", waiting: true, sending: undefined }
  let sending = (isInProgress ? progress.sending : undefined) ?? newSending(snapshot.index, state.now)
  const { maxChunksInFlight, snapshotChunkBytes } = state.settings
  const window = Math.min(snapshot.size, sending.stored + maxChunksInFlight * snapshotChunkBytes)
  while (!current.waiting && sending.next < window) {
    const length = Math.min(snapshotChunkBytes, snapshot.size - sending.next)
    outputs.push(chunkMessage(state, current.id, snapshot, sending.next, length))
    sending = { ...sending, next: sending.next + length, sentIn: state.role.sequence }
    current = { ...current, waiting: sending.isProbing, told: state.role.sequence }
  }
  if (!isInProgress || current.told < state.role.sequence) {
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

export const onSnapshotReply = (state: State<Leader>, reply: SnapshotReply): Next => {
  if (reply.sequence > state.role.sequence) return next(state)
  return next(Roles.updateMember(state, reply.from, (progress) => {
    const updated = hear(progress, reply.sequence, state.now)
    const { sending } = progress
    if (sending === undefined || sending.index !== reply.index) return updated
    if (reply.received > snapshotFor(state, reply.from).size) return updated
    return { ...updated, ...afterReply(sending, progress, reply, state.now) }
  }))
}

/**
 * Updates the transfer after a reply. A reply is *late* if its round started after the last chunk was sent. By then,
 * every chunk has either arrived or been lost. The first matching row applies.
 *
 * | Contiguous bytes received | Reply | The leader |
 * | --- | --- | --- |
 * | more than before | – | continues and stops probing |
 * | fewer than before | late | resumes from there: the member restarted |
 * | unchanged, and no chunk was sent yet | – | starts sending |
 * | unchanged | for a chunk after a gap | rewinds and probes, or waits if already probing |
 * | unchanged, and more was sent | late | rewinds and probes: a chunk was lost |
 * | unchanged, and nothing more was sent | late | may send again |
 * | unchanged | – | does nothing |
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
  const rewound = { ...moved, next: received, isProbing: true }
  if (isProbing && sentIn === 0) return { sending: { ...rewound, isProbing: false }, waiting: false }
  const isGap = reply.offset > reply.received
  if (isGap && !isLate) return isProbing ? { sending: moved, waiting } : { sending: rewound, waiting: false }
  return isLate && sending.next > received
    ? { sending: rewound, waiting: false }
    : { sending: moved, waiting: waiting && !isLate }
}

/**
 * Handles a chunk that the transport did not send. It is resent after further progress or the next heartbeat response.
 */
export const onChunkUnsent = (state: State<Leader>, { offset, to }: ChunkUnsent): Next =>
  next(Roles.updateMember(state, to, (progress) => {
    const { sending } = progress
    if (sending === undefined || offset >= sending.next) return progress
    return { ...progress, waiting: true, sending: { ...sending, next: Math.max(offset, sending.received) } }
  }))

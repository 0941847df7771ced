/**
 * Receiving a snapshot from the leader, and putting it in the place of the log (§5.1, figure 5.3).
 *
 * Chunks are accepted only in order, and go to the disk through the same queue as all writes. The write of the last
 * chunk replaces the whole log by the snapshot. Entries after the snapshot go as well: nothing is left with which they
 * could be compared to the leader's. A snapshot of entries that are committed here is not installed.
 *
 * A half-received snapshot is kept when the leader changes. Another leader can send the rest if its snapshot is the
 * same, byte by byte.
 */
import type * as Durability from "../../data/Durability.ts"
import type { Receive } from "../../data/Input.ts"
import * as Log from "../../data/Log.ts"
import type { InstallSnapshot } from "../../data/Message.ts"
import { halt, type Next, next, send, write } from "../../data/Next.ts"
import type { Chunk } from "../../data/Output.ts"
import type { Receiving, State } from "../../data/State.ts"
import * as Roles from "../election/Roles.ts"
import * as Commit from "../replication/Commit.ts"
import * as FollowerAppend from "../replication/FollowerAppend.ts"
import * as Outcome from "../replication/ProposalOutcomes.ts"

/** Takes a chunk of the leader's snapshot. A message without bytes asks how much has arrived. */
export const onInstallSnapshot = (state: State, message: InstallSnapshot, { batch }: Receive): Next => {
  const following = Roles.followLeader(state, message.from)
  const { snapshot } = message
  const isKnown = snapshot.index <= following.commit
  if (isKnown && contradicts(following, snapshot)) {
    halt(`the leader of term ${message.term} has a snapshot that contradicts what is committed at ${snapshot.index}`)
  }
  if (isKnown || Log.holds(following.log, snapshot)) return acceptWithoutInstalling(following, message)
  const receiving = resumed(following, snapshot)
  const isNext = message.offset === receiving.received && (message.length === 0 || batch !== undefined)
  if (!isNext) return reportProgress({ ...following, receiving }, message)
  const isWhole = message.offset + message.length === snapshot.size
  if (message.length === 0 && !isWhole) return reportProgress({ ...following, receiving }, message)
  const chunk: Chunk = { snapshot, offset: message.offset, length: message.length, batch }
  return isWhole ? installSnapshot(following, message, chunk) : storeChunk(following, message, receiving, chunk)
}

/** Whether the snapshot names another term for an entry that is committed here. That must never happen. */
const contradicts = ({ log }: State, { index, term }: Log.Snapshot): boolean => {
  const own = Log.termAt(log, index)
  return typeof own === "number" && own !== term
}

/** The log holds all entries that the snapshot covers, so the leader can continue with entries. */
const acceptWithoutInstalling = (state: State, message: InstallSnapshot): Next => {
  const { index } = message.snapshot
  return acknowledge(Commit.learnCommit({ ...state, receiving: undefined }, index, index), message)
}

/** Tells the leader how far the logs agree. A message without bytes is a heartbeat, and is answered at once. */
const acknowledge = (state: State, message: InstallSnapshot): Next => {
  const { durable } = state.durability
  const match = message.length === 0 ? Math.min(message.snapshot.index, durable) : message.snapshot.index
  return next(state, FollowerAppend.acceptReply(state, message, match))
}

/** What has arrived of this snapshot. A different one that had begun to arrive is dropped. */
const resumed = ({ receiving }: State, snapshot: Log.Snapshot): Receiving =>
  receiving !== undefined && Log.isSameSnapshot(receiving.snapshot, snapshot)
    ? receiving
    : { snapshot, received: 0, writes: [] }

/** How many bytes of a snapshot that is being received are on the disk. */
export const storedBytes = ({ writes }: Receiving, persisted: Durability.WriteId): number =>
  writes.findLast(({ write }) => write <= persisted)?.received ?? 0

/** Tells the leader how many bytes have arrived, and how many of them are on the disk. */
const reportProgress = (state: State, message: InstallSnapshot, after: Durability.WriteId = 0): Next => {
  const { receiving } = state
  const received = receiving?.received ?? 0
  // The reply leaves only after the write `after`, so it counts that write as done.
  const isStored = receiving === undefined ? 0 : storedBytes(receiving, Math.max(after, state.durability.persisted))
  return next(
    state,
    send(state, message.from, {
      _tag: "SnapshotReply",
      from: state.id,
      term: state.term,
      sequence: message.sequence,
      offset: message.offset,
      index: message.snapshot.index,
      received,
      stored: isStored
    }, after)
  )
}

/** Writes a chunk that is not the last one. */
const storeChunk = (state: State, message: InstallSnapshot, receiving: Receiving, chunk: Chunk): Next => {
  const [kept, written] = write(state, { chunk })
  const received = chunk.offset + chunk.length
  const { persisted } = state.durability
  const last = receiving.writes.findLastIndex((each) => each.write <= persisted)
  const writes = [...receiving.writes.slice(Math.max(0, last)), { write: written.write, received }]
  const [told, replies] = reportProgress(
    { ...kept, receiving: { ...receiving, received, writes } },
    message,
    written.write
  )
  return next(told, written, ...replies)
}

/** Writes the last chunk, and replaces the log by the snapshot. */
const installSnapshot = (state: State, message: InstallSnapshot, chunk: Chunk): Next => {
  const { snapshot } = message
  const { index, membership, term } = snapshot
  const boundary = Log.keepOrigin(state.log, { index, term, membership })
  const truncateAfter = state.commit
  const [covered, lost] = Outcome.resolveCovered(state, snapshot.index)
  const [installed, written] = write(
    {
      ...covered,
      log: Log.beginAt(Log.truncateAfter(state.log, truncateAfter), boundary),
      snapshot,
      receiving: undefined,
      // Requests for a snapshot that was in progress are answered by the next one.
      snapshotting: undefined,
      snapshotRequests: [...(state.snapshotting?.requests ?? []), ...state.snapshotRequests],
      commit: snapshot.index,
      handed: snapshot.index
    },
    { truncateAfter, boundary, snapshot, ...(chunk.length > 0 && { chunk }) }
  )
  const restore = { _tag: "RestoreSnapshot", snapshot, after: written.write } as const
  const [after, replies] = acknowledge(installed, message)
  return next(after, ...lost, written, restore, ...replies)
}

/**
 * Receives a snapshot from the leader and installs it (§5.1, figure 5.3).
 *
 * Chunks are accepted only in order and use the same queue as all other writes. Writing the last chunk replaces the
 * whole log with the snapshot. Entries after the snapshot are discarded too, because they can no longer be checked
 * against the leader's log. A snapshot at or below the local commit index is not installed.
 *
 * A partial snapshot survives a leader change. The new leader can resume the transfer if its snapshot is
 * byte-identical.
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

/** Handles a snapshot chunk. An empty chunk polls the transfer's progress. */
export const onInstallSnapshot = (state: State, message: InstallSnapshot, { batch }: Receive): Next => {
  const following = Roles.followLeader(state, message)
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

/** Whether the snapshot's term conflicts with a locally committed entry, which must never happen. */
const contradicts = (state: State, snapshot: Log.Snapshot): boolean => {
  const own = Log.termAt(state.log, snapshot.index)
  return typeof own === "number" ? own !== snapshot.term : FollowerAppend.replacesCompacted(state, snapshot)
}

/** Skips a snapshot whose entries are already in the log, so that the leader can continue with entries. */
const acceptWithoutInstalling = (state: State, message: InstallSnapshot): Next => {
  const { index } = message.snapshot
  return acknowledge(Commit.learnCommit({ ...state, receiving: undefined }, index, index), message)
}

/** Acknowledges the snapshot with an `AppendReply`. An empty chunk is a heartbeat and gets an immediate reply. */
const acknowledge = (state: State, message: InstallSnapshot): Next => {
  const { durable } = state.durability
  const match = message.length === 0 ? Math.min(message.snapshot.index, durable) : message.snapshot.index
  return next(state, FollowerAppend.acceptReply(state, message, match))
}

/** The partial transfer of this snapshot. A partial transfer of a different snapshot is discarded. */
const resumed = ({ receiving }: State, snapshot: Log.Snapshot): Receiving =>
  receiving !== undefined && Log.isSameSnapshot(receiving.snapshot, snapshot)
    ? receiving
    : { snapshot, received: 0, writes: [] }

/** The number of durable bytes of an incoming snapshot. */
const storedBytes = ({ writes }: Receiving, persisted: Durability.WriteId): number =>
  writes.findLast(({ write }) => write <= persisted)?.received ?? 0

/** Reports the received and durable byte counts to the leader. */
const reportProgress = (state: State, message: InstallSnapshot, after: Durability.WriteId = 0): Next => {
  const { receiving } = state
  const received = receiving?.received ?? 0
  // The reply waits for write number `after`, so it can report that write's bytes as durable.
  const stored = receiving === undefined ? 0 : storedBytes(receiving, Math.max(after, state.durability.persisted))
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
      stored
    }, after)
  )
}

const storeChunk = (state: State, message: InstallSnapshot, receiving: Receiving, chunk: Chunk): Next => {
  const [kept, written] = write(state, { chunk })
  const received = chunk.offset + chunk.length
  const { persisted } = state.durability
  const last = receiving.writes.findLastIndex((each) => each.write <= persisted)
  const writes = [...receiving.writes.slice(Math.max(0, last)), { write: written.write, received }]
  const [reported, replies] = reportProgress(
    { ...kept, receiving: { ...receiving, received, writes } },
    message,
    written.write
  )
  return next(reported, written, ...replies)
}

/** Writes the last chunk and replaces the log with the snapshot. */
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
      // The local snapshot in progress is abandoned, so its requests wait for the next snapshot.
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

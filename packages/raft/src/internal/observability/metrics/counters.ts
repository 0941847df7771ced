/**
 * The raw counters behind a node's metrics: plain numbers that are read only when metrics are collected.
 *
 * The loop calls `onIteration` after each iteration. That costs a few comparisons, regardless of the number of
 * commands.
 */
import type { Index, NodeId, Term } from "../../../engine/data/LogPosition.ts"
import type { Message } from "../../../engine/data/Message.ts"
import { isLeader, type State } from "../../../engine/data/State.ts"
import { Histogram } from "../../../shared/Histogram.ts"
import type { Connection, Envelope } from "../../../Transport.ts"

/** The uncommitted entries that the leader appended in one loop iteration. */
interface AppendedEntries {
  readonly last: Index
  readonly appendedAt: number
}

/** The maximum number of batches timed concurrently. Further batches are not timed. */
const maxBatches = 1024

const zeroPerType = (): Record<Message["_tag"], number> => ({
  RequestPreVote: 0,
  PreVoteReply: 0,
  RequestVote: 0,
  VoteReply: 0,
  AppendEntries: 0,
  AppendReply: 0,
  InstallSnapshot: 0,
  SnapshotReply: 0,
  TimeoutNow: 0,
  RequestRead: 0,
  ReadReply: 0,
  Disowned: 0
})

export class Counters {
  /** How many elections this node has started. */
  elections = 0
  /** How many new leaders this node has observed. */
  leaderChanges = 0
  /** Commit latency: from the iteration that appends a batch on the leader to the iteration that commits it. */
  readonly commits = new Histogram()
  /** Storage write latency. */
  readonly writes = new Histogram()
  /** How many entries this node has committed as the leader, excluding entries inherited from earlier terms. */
  committed = 0
  /** How many messages the transport has rejected. */
  unsent = 0
  /** How many messages the transport has accepted, and how many it has delivered to this node. */
  readonly messages = { sent: zeroPerType(), received: zeroPerType() }
  /** In how many terms this node has voted for another node. */
  votesGranted = 0
  private votedIn: Term = 0
  /**
   * When the newest snapshot was stored. If there is no snapshot or its age is unknown, this is the node's start time.
   */
  snapshotAt: number
  private batches: Array<AppendedEntries> = []

  constructor(snapshotAt = 0) {
    this.snapshotAt = snapshotAt
  }

  /** Wraps a connection to count outgoing messages and votes. */
  sending(connection: Connection): Pick<Connection, "send"> {
    return {
      send: (to: NodeId, envelope: Envelope) => {
        const isSent = connection.send(to, envelope)
        const { message } = envelope
        if (isSent) this.messages.sent[message._tag]++
        else this.unsent++
        if (message._tag === "VoteReply" && message.granted && message.term > this.votedIn) {
          this.votedIn = message.term
          this.votesGranted++
        }
        return isSent
      }
    }
  }

  readonly onIteration = (before: State, after: State): void => {
    if (before.term !== after.term || before.leader !== after.leader) this.countChange(before, after)
    if (before.snapshot.index !== after.snapshot.index) this.snapshotAt = after.now
    if (!isLeader(after)) return
    if (after.commit > before.commit) {
      // Exclude entries from earlier terms, even if this leader is the first to mark them committed.
      this.committed += Math.max(0, after.commit - Math.max(before.commit, after.role.since - 1))
      this.commitUpTo(after.commit, after.now)
    }
    // Do not time the entry that a new leader appends to start its term.
    if (after.log.last > before.log.last && isLeader(before) && this.batches.length < maxBatches) {
      this.batches.push({ last: after.log.last, appendedAt: after.now })
    }
  }

  private countChange(before: State, after: State): void {
    // Stop timing the pending batches, because a new leader may overwrite their entries.
    this.batches = []
    if (after.term !== before.term && after.role._tag === "Candidate") this.elections++
    if (after.leader !== undefined) this.leaderChanges++
  }

  private commitUpTo(commit: Index, now: number): void {
    const { batches } = this
    let count = 0
    for (let batch = batches[0]; batch !== undefined && batch.last <= commit; batch = batches[count]) {
      this.commits.add(now - batch.appendedAt)
      count++
    }
    if (count > 0) batches.splice(0, count)
  }
}

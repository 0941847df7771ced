/**
 * What a node counts for its metrics: plain numbers that nobody reads until metrics are collected.
 *
 * The loop calls `onTurn` after each turn. That costs a few comparisons, however many commands the turn carried.
 */
import type { Index, NodeId } from "../../../engine/data/LogPosition.ts"
import { isLeader, type State } from "../../../engine/data/State.ts"
import type { Connection, Envelope } from "../../../Transport.ts"
import { Histogram } from "./histogram.ts"

/** The entries that one turn of the loop has appended on the leader, until they are committed. */
interface AppendedEntries {
  readonly last: Index
  readonly appendedAt: number
}

/** How many batches are timed at once. Those beyond are not timed. */
const maxBatches = 1024

export class Counters {
  /** How often this node has stood for election. */
  elections = 0
  /** How often this node has learnt of a new leader. */
  leaderChanges = 0
  /** From the turn that appends a batch on the leader to the turn that finds it committed. */
  readonly commits = new Histogram()
  /** From the beginning of a write to the storage to its end. */
  readonly writes = new Histogram()
  /** How many entries of its own terms this node has committed as the leader. */
  committed = 0
  /** How many messages the transport has refused. */
  unsent = 0
  /** When the newest snapshot was stored. Without one, or if that is not known, when the node started. */
  snapshotAt: number
  private batches: Array<AppendedEntries> = []

  constructor(snapshotAt = 0) {
    this.snapshotAt = snapshotAt
  }

  /** Sends on a connection, and counts what it refuses. */
  sending(connection: Connection): Pick<Connection, "send"> {
    return {
      send: (to: NodeId, envelope: Envelope) => {
        const isSent = connection.send(to, envelope)
        if (!isSent) this.unsent++
        return isSent
      }
    }
  }

  readonly onTurn = (before: State, after: State): void => {
    if (before.term !== after.term || before.leader !== after.leader) this.countChange(before, after)
    if (before.snapshot.index !== after.snapshot.index) this.snapshotAt = after.now
    if (!isLeader(after)) return
    if (after.commit > before.commit) {
      // What is older was committed before, or is known to be only since this node leads.
      this.committed += Math.max(0, after.commit - Math.max(before.commit, after.role.since - 1))
      this.commitUpTo(after.commit, after.now)
    }
    // The turn in which a node wins an election appends only the entry that begins the term.
    if (after.log.last > before.log.last && isLeader(before) && this.batches.length < maxBatches) {
      this.batches.push({ last: after.log.last, appendedAt: after.now })
    }
  }

  private countChange(before: State, after: State): void {
    // Entries of a former term may be replaced.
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

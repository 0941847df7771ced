/**
 * A safety monitor that observes what nodes write, send and apply, independently of their internal state. It checks:
 *
 * - Reopened storage contains every acknowledged write, and nothing that was never written.
 * - A message promises only votes, entries and terms that its sender has made durable.
 * - A node votes at most once per term, and a term has at most one leader.
 * - Entries with the same index and term are identical on all nodes, and so are all preceding entries.
 * - All nodes apply the same entry at an index, and no later leader writes a different one there.
 */
import { Effect } from "effect"
import { Log, type LogPosition, Message, type State } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import * as Recovery from "effect-raft/Recovery"
import type { Loaded, Storage, StorageError, StorageWrite } from "effect-raft/Storage"
import type { Envelope } from "effect-raft/Transport"
import * as WordLists from "./WordLists.ts"

/** The durable state of one node's disk, and its in-flight writes. */
interface DiskState {
  durable: State.Recovered
  outstanding: ReadonlyArray<StorageWrite>
  /** The term and cumulative checksum of the log at each index. */
  readonly sums: Map<number, { readonly term: number; readonly sum: number }>
}

/** The consequence of losing durable data: the node can be repaired, the node must stay down, or it is a violation. */
export type DataLoss = "repairable" | "fatal" | "violation"

interface Committed {
  readonly term: number
  readonly content: string
  readonly sum: number
  /** The earliest term in which the entry was certainly committed. */
  readonly by: number
}

const describe = ({ hardState: { term, votedFor }, log, snapshot }: State.Recovered): string =>
  `term ${term}, vote for ${votedFor ?? "none"}, entries ${log.boundary.index + 1} to ${log.last} of terms ${
    log.runs.map((run) => `${run.term} from ${run.start}`).join(", ")
  }, snapshot ${snapshot?.index ?? 0}`

export class Monitor {
  readonly violations: Array<string> = []
  /** The number of checks by kind. */
  readonly checked = { messages: 0, writes: 0, entries: 0, applied: 0, diskOpens: 0, vouchingNotices: 0 }
  /** The quorum size. */
  quorum = 2
  /** Nodes that store no commands. */
  readonly witnesses = new Set<string>()
  /** Whether to check messages and reopened disks against the durable state. */
  checksDisks = true
  readonly #disks = new Map<string, DiskState>()
  readonly #votes = new Map<string, string>()
  readonly #leaders = new Map<number, string>()
  readonly #sums = new Map<string, number>()
  readonly #committed = new Map<number, Committed>()
  readonly #applied = new Map<number, { readonly content: string; readonly sum: number }>()

  report(message: string): void {
    this.violations.push(message)
  }

  /** Whether the node has ever sent a message as leader. */
  led(id: string): boolean {
    return [...this.#leaders.values()].includes(id)
  }

  /** Discards the record of a disk that was replaced. */
  forget(id: string): void {
    this.#disks.delete(id)
  }

  /** Checks a message that a node sends. */
  sends(from: string, to: string, { message }: Envelope): void {
    this.checked.messages++
    const durable = this.#disks.get(from)?.durable
    const term = durable?.hardState.term ?? 0
    const { log } = durable ?? Recovery.fresh
    switch (message._tag) {
      case "RequestVote":
        this.#vote(from, message.term, from)
        return this.#promises(from, `its candidacy in term ${message.term}`, term >= message.term)
      case "VoteReply":
        if (!message.granted) return
        this.#vote(from, message.term, to)
        return this.#promises(
          from,
          `a vote for ${to} in term ${message.term}`,
          term > message.term || (term === message.term && durable?.hardState.votedFor === to)
        )
      case "AppendReply":
        if (!message.accepted) return
        return this.#promises(from, `entries up to ${message.match}`, log.last >= message.match)
      case "AppendEntries":
      case "InstallSnapshot": {
        if (message._tag === "AppendEntries") this.#checkNotice(from, message, log)
        const leader = this.#leaders.get(message.term) ?? from
        this.#leaders.set(message.term, leader)
        if (leader !== from) this.report(`${leader} and ${from} were both leader in term ${message.term}`)
      }
    }
  }

  /** A notice for an uncommitted entry promises that the leader has stored that entry. */
  #checkNotice(from: string, message: Message.AppendEntries, log: Log.Log): void {
    const { commit, previous } = message
    if (!Message.isNotice(message) || previous.index <= commit) return
    this.checked.vouchingNotices++
    this.#promises(from, `entry ${previous.index} in a notice`, Log.holds(log, previous))
  }

  #promises(id: string, what: string, holds: boolean): void {
    if (!holds && this.checksDisks) this.report(`${id} promised ${what}, which is not on its disk`)
  }

  #vote(id: string, term: number, candidate: string): void {
    const key = `${id} ${term}`
    const before = this.#votes.get(key) ?? candidate
    this.#votes.set(key, before)
    if (before !== candidate) this.report(`${id} voted for ${before} and ${candidate} in term ${term}`)
  }

  /** Returns an observer that checks the commands that a node applies and the snapshots that it restores. */
  observer(id: string, termOf: () => number): WordLists.Observer {
    return {
      onApply: (position, payload, sum) => {
        this.checked.applied++
        const content = Buffer.from(payload).toString()
        const before = this.#applied.get(position.index) ?? { content, sum }
        this.#applied.set(position.index, before)
        if (before.content !== content || before.sum !== sum) {
          this.report(`${id} applied ${content} at ${position.index}, but another node applied ${before.content}`)
        }
        this.#commit(position, content, sum, termOf())
      },
      onRestore: (index, sum) => {
        const before = this.#applied.get(index)?.sum ?? 0
        if (before !== sum) this.report(`${id} restored a state that no node had at index ${index}`)
      }
    }
  }

  #commit({ index, term }: LogPosition.LogPosition, content: string, sum: number, by: number): void {
    if (!this.#committed.has(index)) this.#committed.set(index, { term, content, sum, by: Math.max(by, term) })
  }

  /**
   * Wraps a node's storage to observe it. `onDataLoss` classifies any loss of durable data that is found on opening.
   */
  storage(id: string, storage: Storage["Service"], onDataLoss: (isHarmless: boolean) => DataLoss): Storage["Service"] {
    const open = (loaded: Loaded): Effect.Effect<Loaded, StorageError> =>
      Effect.suspend(() => {
        this.checked.diskOpens++
        const disk = this.#disks.get(id)
        if (disk !== undefined && !this.#matches(id, disk, loaded)) {
          const dataLoss = onDataLoss(loaded.damaged !== undefined || this.#isReplicatedElsewhere(id, disk, loaded))
          if (dataLoss === "fatal") return Effect.die(new Error("the disk has lost durable data"))
          if (dataLoss === "violation" && this.checksDisks) {
            this.report(`the disk of ${id} had ${describe(disk.durable)}, but reopened with ${describe(loaded)}`)
          }
        }
        const sums = disk?.sums ?? new Map()
        for (const index of sums.keys()) if (index > loaded.log.last) sums.delete(index)
        this.#disks.set(id, { durable: loaded, outstanding: [], sums })
        return Effect.succeed(loaded)
      })
    return {
      ...storage,
      open: (identity) => Effect.flatMap(storage.open(identity), open),
      write: (writes) =>
        Effect.suspend(() => {
          const disk = this.#disks.get(id)
          if (disk === undefined) return storage.write(writes)
          disk.outstanding = writes
          return Effect.map(storage.write(writes), () => {
            disk.outstanding = []
            for (const write of writes) this.#recordDurable(id, disk, write)
          })
        })
    }
  }

  /**
   * Whether an undetected data loss is safe: the node still has its vote, and enough other nodes have the lost entries
   * that no node can be elected without them.
   */
  #isReplicatedElsewhere(id: string, { durable, sums }: DiskState, { hardState, log }: State.Recovered): boolean {
    const { term, votedFor } = durable.hardState
    if (hardState.term !== term || hardState.votedFor !== votedFor || log.last < log.boundary.index) return false
    const others = [...this.#disks].filter(([other]) => other !== id).map(([, disk]) => disk)
    for (let index = log.last + 1; index <= durable.log.last; index++) {
      const lost = sums.get(index)?.term
      const holders = others.filter(({ durable: { log } }) =>
        Log.termAt(log, index) === lost || index <= log.boundary.index
      )
      if (holders.length < this.quorum) return false
    }
    return true
  }

  /** Whether the disk holds exactly the acknowledged writes, plus an optional prefix of the in-flight writes. */
  #matches(id: string, disk: DiskState, loaded: State.Recovered): boolean {
    const found = describe(loaded)
    let before = disk.durable
    if (describe(before) === found) return true
    for (const write of disk.outstanding) {
      before = Recovery.after(before, write)
      this.#record(id, disk, write)
      if (describe(before) === found) return true
    }
    return false
  }

  #recordDurable(id: string, disk: DiskState, write: StorageWrite): void {
    this.checked.writes++
    disk.durable = Recovery.after(disk.durable, write)
    this.#record(id, disk, write)
  }

  #record(id: string, { sums }: DiskState, { boundary, entries, truncateAfter }: StorageWrite): void {
    if (truncateAfter !== undefined) { for (const index of sums.keys()) if (index > truncateAfter) sums.delete(index) }
    if (entries !== undefined) {
      for (let index = entries.first; index <= Entries.last(entries); index++) {
        this.#recordEntry(id, sums, entries, index)
      }
    }
    if (boundary === undefined) return
    const { index, term } = boundary
    if (!sums.has(index)) sums.set(index, { term, sum: this.#sums.get(`${index} ${term}`) ?? 0 })
    for (const each of sums.keys()) if (each < index) sums.delete(each)
  }

  #recordEntry(id: string, sums: DiskState["sums"], entries: Entries.Entries, index: number): void {
    this.checked.entries++
    const term = Entries.termAt(entries, index)
    if (this.witnesses.has(id)) return void sums.set(index, { term, sum: 0 })
    const kind = Entries.kindAt(entries, index)
    const payload = Entries.payloadAt(entries, index)
    const sum = WordLists.mix(WordLists.mix(sums.get(index - 1)?.sum ?? 0, Uint8Array.of(term, kind)), payload)
    const position = `${index} ${term}`
    const before = this.#sums.get(position) ?? sum
    this.#sums.set(position, before)
    sums.set(index, { term, sum })
    if (before !== sum) {
      this.report(`the log of ${id} differs from another node's at or before index ${index}, term ${term}`)
    }
    const committed = this.#committed.get(index)
    if (committed === undefined || term <= committed.by) return
    if (committed.term !== term || committed.content !== Buffer.from(payload).toString()) {
      this.report(`${id} has an entry of term ${term} at ${index}, where ${committed.content} was committed`)
    }
  }
}

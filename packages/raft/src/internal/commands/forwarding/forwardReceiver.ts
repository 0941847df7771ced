/**
 * The leader's side of forwarding: appends other nodes' commands to its log.
 *
 * Within its term, the leader appends each sequence number of a session once and in order, so the log gets no
 * duplicates while the leader is stable. A new leader must first find out which numbers earlier leaders appended. It
 * therefore queues commands until it has applied the first entry of its term.
 *
 * The sender's admission check can be outdated, for example if it lacks a capability. The leader therefore checks the
 * commands too, and cancels the sequence numbers of any that it rejects.
 */
import type { Index, NodeId, Term } from "../../../engine/data/LogPosition.ts"
import { countFitting, hasCapacity, type Limits } from "../../primitives/batchLimits.ts"
import type { Admission } from "../admission.ts"
import { decode, type EntryMetadata, join, rowOf, type Rows, split, stamp } from "../entryFormat.ts"
import type { Batch } from "../proposalSource.ts"
import type { ServiceOrder } from "../services/serviceOrder.ts"
import { maxSessions, type SessionTable } from "../sessions/sessionTable.ts"
import type { Commands, ForwardingMessage, LeaderResponse } from "./forwardingMessages.ts"

/** Forwarded commands and their sender. Their session is in the session table. */
interface ReceivedCommands {
  readonly from: NodeId
  readonly commands: Commands
  /** Whether the commands have the session's next sequence numbers, in which case the leader appends them. */
  readonly isInOrder: boolean
}

interface Arrival {
  readonly from: NodeId
  readonly message: ForwardingMessage
}

/** The node's state in one loop iteration, as far as the receiver needs it. */
export interface IterationState {
  readonly isLeader: boolean
  /** The current term, once this node is the leader and has applied the term's first entry. */
  readonly term: Term | undefined
  readonly applied: Index
  /** The index of the last entry in the log. */
  readonly last: Index
  /** The cluster time, if it must be attached to the first entry. */
  readonly time: number | undefined
  /** The leader's own metadata entries, such as ticks. */
  readonly metadata?: ReadonlyArray<EntryMetadata>
}

export interface Options {
  /** The ID of this node. */
  readonly id: NodeId
  readonly sessionTable: SessionTable
  /** Translates commands if this node lists its typed services in another order than the log. */
  readonly order?: ServiceOrder | undefined
  /** The maximum bytes of queued messages. Further messages are dropped, and their senders retransmit them. */
  readonly maxBytes: number
  /** The maximum bytes appended per iteration, in one write, unless a single message is larger. */
  readonly maxBatchBytes: number
  /** The maximum number of entries appended per iteration. */
  readonly maxBatchEntries: number
  /** How long senders back off when the leader is overloaded, in milliseconds. */
  readonly pause: number
  readonly respond: (to: NodeId, respond: LeaderResponse) => void
  readonly admission: Pick<Admission, "admitsAll" | "fallback" | "rejectionOf">
  /** Whether the admission check of a node that forwards commands can be trusted. */
  readonly checksCommands: (node: NodeId) => boolean
}

const sizeOf = (message: ForwardingMessage): number => message._tag === "Commands" ? message.bytes.length : 0

const bytesOf = ({ message }: Arrival): number => sizeOf(message)

const entriesIn = ({ message }: Arrival): number => message._tag === "Commands" ? message.ends.length : 1

export class ForwardReceiver {
  private readonly options: Options
  private readonly limits: Limits
  private readonly batchLimits: Limits
  private arrivals: Array<Arrival> = []
  private bytes = 0
  private term: Term | undefined
  /** The next sequence number to append, for each session that has sent commands in this term. */
  private readonly next = new Map<Index, number>()
  /** Whether messages remain for the next iteration. */
  hasMore = false
  /** Whether messages wait until this node has applied the entry that opens their session. */
  awaitsSession = false

  constructor(options: Options) {
    const { maxBatchBytes, maxBatchEntries, maxBytes } = options
    this.options = options
    this.limits = { count: Number.POSITIVE_INFINITY, bytes: maxBytes }
    this.batchLimits = { count: maxBatchEntries, bytes: maxBatchBytes }
  }

  get hasArrivals(): boolean {
    return this.arrivals.length > 0
  }

  get hasFullBatch(): boolean {
    const { bytes, count } = this.batchLimits
    return this.bytes >= bytes || this.arrivals.reduce((sum, each) => sum + entriesIn(each), 0) >= count
  }

  /** Queues a message for the next iteration, or drops it if the queue is full. */
  receive(from: NodeId, message: ForwardingMessage): void {
    const size = sizeOf(message)
    if (!hasCapacity(this.limits, this.arrivals.length, this.bytes, size)) return
    this.arrivals.push({ from, message })
    this.bytes += size
  }

  /**
   * Returns the batch of the queued commands and the leader's metadata entries. Messages stay queued until a new
   * leader has applied the first entry of its term. They are dropped if this node is not the leader.
   */
  collect(state: IterationState): Batch | undefined {
    const { isLeader, metadata = none, term, time } = state
    this.hasMore = false
    if (term !== this.term) this.next.clear()
    this.term = term
    if (term === undefined && isLeader) return undefined
    const arrivals = this.take(state)
    return term === undefined ? undefined : this.batchOf(arrivals, metadata, time)
  }

  /** Dequeues as many messages as fit into one batch. */
  private take(state: IterationState): ReadonlyArray<Arrival> {
    const early: Array<Arrival> = []
    const ready: Array<Arrival> = []
    for (const each of this.arrivals) (this.isEarly(each, state) ? early : ready).push(each)
    const taken = ready.splice(0, countFitting(ready, this.batchLimits, bytesOf, entriesIn))
    this.awaitsSession = early.length > 0
    this.hasMore = ready.length > 0
    for (const each of early) ready.push(each)
    this.arrivals = ready
    this.bytes = this.arrivals.reduce((sum, { message }) => sum + sizeOf(message), 0)
    return taken
  }

  /**
   * A follower may apply the entry that opens its session before the leader does, and then send its first command.
   * A session's ID is the index of that entry, which distinguishes such a session from an evicted one.
   */
  private isEarly({ message }: Arrival, { applied, isLeader, last }: IterationState): boolean {
    return isLeader && message._tag === "Commands" && applied < message.session && message.session <= last
      && this.options.sessionTable.find(message.session) === undefined
  }

  /** The engine has refused the batch, so the senders must send its commands again. */
  private onRefused(received: ReadonlyArray<ReceivedCommands>): void {
    for (const { commands: { first, session }, isInOrder } of [...received].reverse()) {
      if (isInOrder) this.next.set(session, first)
    }
    this.acknowledge(received, this.options.pause)
  }

  /**
   * Reports to the senders which sequence numbers are in the log. The same commands may arrive twice in one iteration,
   * so no response is sent before the engine has accepted or rejected them.
   */
  private acknowledge(received: ReadonlyArray<ReceivedCommands>, pause: number): void {
    for (const { commands: { last, round, session }, from } of received) {
      const next = this.next.get(session) ?? 0
      this.options.respond(
        from,
        last < next ? { _tag: "Taken", session, round, next } : { _tag: "Wanted", session, round, next, pause }
      )
    }
  }

  /** There is only one batch, because a cancellation must not be logged without the commands before it. */
  private batchOf(
    arrivals: ReadonlyArray<Arrival>,
    metadata: ReadonlyArray<EntryMetadata>,
    time: number | undefined
  ): Batch | undefined {
    const rowBatches: Array<Rows> = metadata.map(rowOf)
    const received: Array<ReceivedCommands> = []
    for (const { from, message } of arrivals) {
      if (message._tag === "Open") rowBatches.push(rowOf({ key: message.key }))
      else if (message._tag === "Commands") {
        const isInOrder = this.isInOrder(message)
        // Drop the commands of an evicted session. The sender sees the eviction in its own session table.
        if (isInOrder === undefined) continue
        if (isInOrder) rowBatches.push(this.admit(from, message))
        received.push({ from, commands: message, isInOrder })
      }
    }
    if (rowBatches.length === 0) return void this.acknowledge(received, 0)
    const rows = join(rowBatches)
    return {
      rows: time === undefined ? rows : stamp(rows, time),
      isAwaited: arrivals.some(({ from }) => from !== this.options.id) || undefined,
      decided: ({ _tag }) => _tag === "Accepted" ? this.acknowledge(received, 0) : this.onRefused(received)
    }
  }

  /** Replaces each command that fails the admission check with its fallback or a cancellation. */
  private admit(from: NodeId, commands: Commands): Rows {
    const { checksCommands, admission, order } = this.options
    const isKnown = checksCommands(from)
    const fallback = admission.fallback()
    // Optimization: skip decoding if the admission check accepts every command of this size.
    if (isKnown && fallback === undefined && admission.admitsAll(commands.bytes.length)) return commands
    const entries = split(commands).map((bytes): Rows => {
      const { command: logged, numbered } = decode(bytes.subarray(1)) ?? {}
      const command = logged && (order?.fromLog?.(logged) ?? logged)
      const other = command && fallback?.(command)
      if (numbered !== undefined && other !== undefined) {
        return rowOf({ numbered, command: order?.toLog?.(other) ?? other })
      }
      const isRejected = command !== undefined && admission.rejectionOf(command, command.length, isKnown) !== undefined
      return numbered !== undefined && isRejected
        ? rowOf({ numbered, isCancelled: true })
        : { bytes, ends: [bytes.length] }
    })
    return join(entries)
  }

  /** Whether these commands have the session's next sequence numbers. Undefined if the session is unknown. */
  private isInOrder({ first, last, session }: Commands): boolean | undefined {
    const known = this.options.sessionTable.find(session)
    if (known === undefined) return undefined
    if (this.next.size > 2 * maxSessions) this.pruneSessions()
    const next = Math.max(known.next, this.next.get(session) ?? 0)
    this.next.set(session, first === next ? last + 1 : next)
    return first === next
  }

  /** Drops the sessions that the session table has evicted. Their commands can no longer be applied. */
  private pruneSessions(): void {
    for (const session of this.next.keys()) {
      if (this.options.sessionTable.find(session) === undefined) this.next.delete(session)
    }
  }
}

const none: ReadonlyArray<EntryMetadata> = []

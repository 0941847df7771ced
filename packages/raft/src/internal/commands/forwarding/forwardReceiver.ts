/**
 * The leader's part in forwarding: it adds the commands of other nodes to its log.
 *
 * In its term it adds each number of a session once, and only in order. So the log gets no copies while the leader
 * stays. For that it must know what earlier leaders have added. So it waits until it has applied the first entry of its
 * term. Commands that arrive earlier wait, too.
 *
 * Nodes of earlier releases forward commands without a check. So the leader checks those, and withdraws the numbers of
 * commands that may not come into the log.
 */
import type { Input } from "../../../engine/data/Input.ts"
import type { Index, NodeId, Term } from "../../../engine/data/LogPosition.ts"
import type { Handle } from "../../../engine/data/State.ts"
import { countFitting, hasRoom, type Limits } from "../../primitives/batchLimits.ts"
import type { Admission } from "../admission.ts"
import { decode, join, type Marks, rowOf, type Rows, split, stamp } from "../entryFormat.ts"
import { maxSessions, type SessionTable } from "../sessions/sessionTable.ts"
import type { Commands, ForwardingMessage, LeaderAnswer } from "./forwardingMessages.ts"

/**
 * What the leader adds in one turn. The engine accepts all of it or nothing: a withdrawal must not come into the log
 * without the commands before it.
 */
interface Batch extends Rows {
  readonly handle: Handle
  readonly deliveries: ReadonlyArray<Delivery>
}

/** Commands of a session that the ledger knows, and the node that has sent them. */
interface Delivery {
  readonly from: NodeId
  readonly commands: Commands
  /** Whether they have the next numbers of their session, so that the leader adds them. */
  readonly isInTurn: boolean
}

interface Arrival {
  readonly from: NodeId
  readonly message: ForwardingMessage
}

/** What the intake must know of this node in a turn of the loop. */
export interface Turn {
  readonly isLeader: boolean
  /** The term in which this node leads, once it has applied the first entry of that term. */
  readonly term: Term | undefined
  /** The time of the cluster, if the first entry is to carry it. */
  readonly time: number | undefined
  /** What this node adds itself, such as the time. */
  readonly marks?: ReadonlyArray<Marks>
}

export interface Options {
  /** The id of this node. */
  readonly id: NodeId
  readonly ledger: SessionTable
  /** Returns the handle of a new batch of proposals. */
  readonly nextHandle: () => Handle
  /** How many bytes of messages may wait. The leader drops further ones, and their senders repeat them. */
  readonly maxBytes: number
  /** How many bytes the leader adds in one turn, unless a single message has more. All of them are one write. */
  readonly maxBatchBytes: number
  /** The same for entries. */
  readonly maxBatchEntries: number
  /** How long a sender waits when the leader has too much to do, in milliseconds. */
  readonly pause: number
  readonly answer: (to: NodeId, answer: LeaderAnswer) => void
  readonly door: Pick<Admission, "isOpenFor" | "refusalOf">
  /** Whether a node checks the commands that it forwards. */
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
  /** The next number that the leader adds, for each session that has sent something in this term. */
  private readonly next = new Map<Index, number>()
  /** The batch that the engine accepts or refuses in this turn. */
  private batch: Batch | undefined
  /** Whether messages are left for the next turn. */
  hasMore = false

  constructor(options: Options) {
    const { maxBatchBytes, maxBatchEntries, maxBytes } = options
    this.options = options
    this.limits = { count: Number.POSITIVE_INFINITY, bytes: maxBytes }
    this.batchLimits = { count: maxBatchEntries, bytes: maxBatchBytes }
  }

  get hasArrivals(): boolean {
    return this.arrivals.length > 0
  }

  /** Keeps a message for the next turn, if there is room. */
  receive(from: NodeId, message: ForwardingMessage): void {
    const size = sizeOf(message)
    if (!hasRoom(this.limits, this.arrivals.length, this.bytes, size)) return
    this.arrivals.push({ from, message })
    this.bytes += size
  }

  /**
   * Returns what the engine is to add to the log: the commands that have arrived, and marks of this node. While a
   * leader has no `term` yet, messages wait. A node that does not lead drops them.
   */
  collect(now: number, { isLeader, marks = none, term, time }: Turn): Input | undefined {
    this.batch = undefined
    this.hasMore = false
    if (term !== this.term) this.next.clear()
    this.term = term
    if (term === undefined && isLeader) return undefined
    const arrivals = this.take()
    this.hasMore = this.arrivals.length > 0
    return term === undefined ? undefined : this.propose(now, arrivals, marks, time)
  }

  /** Returns the first messages that fit into one batch, and keeps the others. */
  private take(): ReadonlyArray<Arrival> {
    const taken = this.arrivals.splice(0, countFitting(this.arrivals, this.batchLimits, bytesOf, entriesIn))
    this.bytes = this.arrivals.reduce((sum, { message }) => sum + sizeOf(message), 0)
    return taken
  }

  /** Returns the entries of this turn's batch; undefined if the handle is another one's. */
  entries(handle: Handle): Rows | undefined {
    return this.batch?.handle === handle ? this.batch : undefined
  }

  /** The engine has accepted the batch. */
  accepted(): void {
    this.tell(this.batch?.deliveries ?? [], 0)
  }

  /** The engine has refused the batch. */
  refused(): void {
    const { deliveries = [] } = this.batch ?? {}
    for (const { commands: { first, session }, isInTurn } of [...deliveries].reverse()) {
      if (isInTurn) this.next.set(session, first)
    }
    this.tell(deliveries, this.options.pause)
  }

  /**
   * Tells the senders which numbers the log has. The same commands may have come twice in one turn, so no sender hears
   * anything before the engine has decided about them.
   */
  private tell(deliveries: ReadonlyArray<Delivery>, pause: number): void {
    for (const { commands: { last, round, session }, from } of deliveries) {
      const next = this.next.get(session) ?? 0
      this.options.answer(
        from,
        last < next ? { _tag: "Taken", session, round, next } : { _tag: "Wanted", session, round, next, pause }
      )
    }
  }

  private propose(
    now: number,
    arrivals: ReadonlyArray<Arrival>,
    marks: ReadonlyArray<Marks>,
    time: number | undefined
  ): Input | undefined {
    const pieces: Array<Rows> = marks.map(rowOf)
    const deliveries: Array<Delivery> = []
    for (const { from, message } of arrivals) {
      if (message._tag === "Open") pieces.push(rowOf({ key: message.key }))
      else if (message._tag === "Commands") {
        const isInTurn = this.isInTurn(message)
        // The ledger has forgotten the session. The sender notices that in its own ledger.
        if (isInTurn === undefined) continue
        if (isInTurn) pieces.push(this.admit(from, message))
        deliveries.push({ from, commands: message, isInTurn })
      }
    }
    if (pieces.length === 0) return void this.tell(deliveries, 0)
    const rows = join(pieces)
    const stamped = time === undefined ? rows : stamp(rows, time)
    const handle = this.options.nextHandle()
    this.batch = { handle, deliveries, ...stamped }
    const { bytes, ends } = stamped
    // The callers of this node's own clients are answered here, so no other node has to hear of the commit at once.
    const isAwaited = arrivals.some(({ from }) => from !== this.options.id) || undefined
    return { _tag: "Propose", now, batch: handle, count: ends.length, bytes: bytes.length, isAwaited }
  }

  /** Puts a withdrawal in the place of each command that may not come into the log. */
  private admit(from: NodeId, commands: Commands): Rows {
    const { checksCommands, door } = this.options
    const isKnown = checksCommands(from)
    // Quicker: below, they would pass one by one.
    if (isKnown && door.isOpenFor(commands.bytes.length)) return commands
    const entries = split(commands).map((bytes): Rows => {
      const { command, numbered } = decode(bytes.subarray(1)) ?? {}
      const isRefused = command !== undefined && door.refusalOf(command, command.length, isKnown) !== undefined
      return numbered !== undefined && isRefused
        ? rowOf({ numbered, isWithdrawn: true })
        : { bytes, ends: [bytes.length] }
    })
    return join(entries)
  }

  /** Whether these commands have the next numbers of their session. Undefined if the ledger does not know it. */
  private isInTurn({ first, last, session }: Commands): boolean | undefined {
    const known = this.options.ledger.find(session)
    if (known === undefined) return undefined
    if (this.next.size > 2 * maxSessions) this.forgetSessions()
    const next = Math.max(known.next, this.next.get(session) ?? 0)
    this.next.set(session, first === next ? last + 1 : next)
    return first === next
  }

  /** No command counts any more in a session that the ledger has forgotten. */
  private forgetSessions(): void {
    for (const session of this.next.keys()) {
      if (this.options.ledger.find(session) === undefined) this.next.delete(session)
    }
  }
}

const none: ReadonlyArray<Marks> = []

/**
 * Remembers what has happened to the members, and what operators have changed.
 *
 * Each node records what happens on it, and tells the others. These notes may be lost, so `effect-raft history` asks
 * all members. A node keeps its history in the `OperatorStore`. If that ends with a start and no stop, the node had
 * crashed.
 */
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Log from "../../../engine/data/Log.ts"
import type { NodeId } from "../../../engine/data/LogPosition.ts"
import { reachable } from "../../../engine/data/membership/Membership.ts"
import { isLeader, type State } from "../../../engine/data/State.ts"
import type { Fatal } from "../../../RaftError.ts"
import type { Notes } from "../../../Transport.ts"
import type { OperatorStore } from "../../driver/health/operatorStore.ts"
import type { Current } from "../../driver/loop.ts"
import * as JsonChannel from "../../driver/peers/jsonChannel.ts"

/** Something that has happened to a member, or that an operator has changed. */
export interface HistoryEvent {
  /** When, in milliseconds since 1970, by the clock of the node that has recorded it. */
  readonly at: number
  /** The node that it is about. */
  readonly node: NodeId
  /**
   * - `started` and `stopped`: a node, by its program.
   * - `failed`: a node has stopped itself.
   * - `crashed`: a node has started, and had not stopped before.
   * - `lost` and `returned`: a node does not answer the leader, and has not stopped. Then it answers again.
   * - `changed`: an operator or a program has changed the cluster.
   * - `backup`: a backup was made.
   *
   * Later releases may have other kinds.
   */
  readonly kind: string
  /** What has happened, in a sentence. */
  readonly message: string
  /** Who has asked for it. Absent if it has happened by itself. */
  readonly by?: string
}

/** How many events are kept: of what happened by itself, and of what operators and programs have asked for. */
const maxEvents = 50

/** The longest texts, in characters. */
const maxLength = { message: 300, by: 100 }

/** On a busy machine a member may be silent for a moment. That is no event. In milliseconds. */
const shortestLoss = 5000

const Name = Schema.String.check(Schema.isMaxLength(255))

/** An event as JSON, for the disk, for other nodes and for operators. */
export const Json: Schema.Codec<HistoryEvent, unknown> = Schema.Struct({
  at: Schema.Finite,
  node: Name,
  kind: Name,
  message: Schema.String.check(Schema.isMaxLength(maxLength.message)),
  by: Schema.optionalKey(Schema.String.check(Schema.isMaxLength(maxLength.by)))
})

const messages = JsonChannel.make(Schema.Array(Json).check(Schema.isMaxLength(2 * maxEvents)))
const decodeKept = Schema.decodeUnknownOption(Schema.Array(Json))

/** The kinds that say whether a node runs. */
const lives: ReadonlyArray<string> = ["started", "stopped", "failed", "crashed", "lost", "returned"]

const isSame = (one: HistoryEvent, other: HistoryEvent): boolean =>
  one.at === other.at && one.node === other.node && one.kind === other.kind && one.message === other.message

export interface Options {
  readonly current: Current
  readonly clock: Clock.Clock
  readonly notes: Notes
  readonly record: Pick<OperatorStore, "read" | "tryToKeep" | "writeLater">
  /** What the node tells of its program when it starts. */
  readonly program: string
}

export class EventHistory {
  private readonly options: Options
  private events: ReadonlyArray<HistoryEvent>
  /** What the other members were not told yet, because this node knew no leader. */
  private untold: ReadonlyArray<HistoryEvent> = []
  /** Since when members do not answer this leader, by its clock. */
  private readonly silentSince = new Map<NodeId, number>()
  private hasEnded = false

  constructor(options: Options) {
    this.options = options
    this.events = Option.getOrElse(decodeKept(options.record.read("events")), () => [])
    options.notes.listen(this.receive)
    const { id } = options.current.state
    // Others may have lost it before it was stopped, so only its own last word counts.
    const last = this.events.findLast(({ kind, node }) =>
      node === id && ["started", "stopped", "failed"].includes(kind)
    )
    if (last?.kind === "started") this.add("crashed", `${id} had crashed, or was killed`)
    this.add("started", `${id} has started with ${options.program}`)
  }

  /** In the order in which this node has heard of them. */
  get all(): ReadonlyArray<HistoryEvent> {
    return this.events
  }

  /** What was last known of each other member's life, and the newest backup. */
  get newest(): ReadonlyArray<HistoryEvent> {
    const { id, log } = this.options.current.state
    const others = reachable(Log.membership(log)).filter((member) => member.id !== id)
    return [...others.map((member) => this.lifeOf(member.id)), this.events.findLast(({ kind }) => kind === "backup")]
      .filter((event) => event !== undefined)
  }

  /** Records what has happened on this node, and tells the others. */
  add(kind: string, message: string, by?: string): void {
    this.tell({ node: this.options.current.state.id, kind, message, ...(by !== undefined && { by }) })
  }

  /** Records which members do not answer this leader for long, and which answer again. */
  private look(now: number, silent: ReadonlyArray<NodeId>): void {
    const { id } = this.options.current.state
    for (const node of silent) {
      const since = this.silentSince.get(node) ?? now
      const isLong = now - since >= shortestLoss
      // One look is enough. This is called in each turn.
      this.silentSince.set(node, isLong ? Number.POSITIVE_INFINITY : since)
      // One that was stopped has said so.
      if (!isLong || ["stopped", "failed", "lost"].includes(this.lifeOf(node)?.kind ?? "")) continue
      const message = `${node} does not answer ${id}. It has crashed, or is cut off`
      this.tell({ node, kind: "lost", message }, now - since)
    }
    for (const node of this.silentSince.keys()) {
      if (silent.includes(node)) continue
      this.silentSince.delete(node)
      if (this.lifeOf(node)?.kind === "lost") {
        this.tell({ node, kind: "returned", message: `${node} answers ${id} again` })
      }
    }
  }

  /** The node ends: because of an error of its own, or because its program closes it. */
  end(reason?: Fatal): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (this.hasEnded) return Effect.void
      this.hasEnded = true
      const { current: { state: { id } }, record } = this.options
      if (reason === undefined || reason.reason === "Stopped") {
        this.add("stopped", `${id} was stopped`)
        return Effect.void
      }
      this.add("failed", `${id} has stopped itself: ${reason.message}`)
      return record.tryToKeep
    })
  }

  /**
   * Must be called after each turn of the loop. `silent` are the members that do not answer this node as the leader.
   */
  onTurn(state: State, silent: ReadonlyArray<NodeId>): void {
    if (!isLeader(state)) this.silentSince.clear()
    else if (silent.length + this.silentSince.size > 0) this.look(state.now, silent)
    this.flush(state)
  }

  private flush({ leader }: State): void {
    if (this.untold.length === 0 || leader === undefined) return
    this.send(this.untold)
    this.untold = []
  }

  private lifeOf(node: NodeId): HistoryEvent | undefined {
    return this.events.findLast((event) => event.node === node && lives.includes(event.kind))
  }

  /** `ago` says how long ago it was, in milliseconds. */
  private tell({ by, message, ...what }: Omit<HistoryEvent, "at">, ago = 0): void {
    const event: HistoryEvent = {
      at: Math.round(this.options.clock.currentTimeMillisUnsafe() - ago),
      ...what,
      message: message.slice(0, maxLength.message),
      ...(by !== undefined && { by: by.slice(0, maxLength.by) })
    }
    this.keep([event])
    this.untold = [...this.untold, event]
    this.flush(this.options.current.state)
  }

  private keep(events: ReadonlyArray<HistoryEvent>): void {
    const news = events.filter((event) => !this.events.some((known) => isSame(known, event)))
    if (news.length === 0) return
    // In the order in which this node has heard of them, because the clocks of the nodes may differ.
    const all = [...this.events, ...news]
    const asked = all.filter(({ by }) => by !== undefined).slice(-maxEvents)
    const others = all.filter(({ by }) => by === undefined).slice(-maxEvents)
    this.events = all.filter((event) => asked.includes(event) || others.includes(event))
    this.options.record.writeLater({ events: this.events })
  }

  private send(events: ReadonlyArray<HistoryEvent>): void {
    const { current: { state: { id, log } }, notes } = this.options
    const note = messages.write(events)
    for (const member of reachable(Log.membership(log))) if (member.id !== id) notes.send(member.id, note)
  }

  private readonly receive = (note: Uint8Array, _from: NodeId, isClient: boolean): void => {
    if (!isClient) this.keep(Option.getOrElse(messages.read(note), () => []))
  }
}

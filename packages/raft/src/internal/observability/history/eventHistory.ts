/**
 * The event history: lifecycle events of the members, and changes made by operators.
 *
 * Each node records its own events and broadcasts them. These messages may be lost, so `effect-raft history` queries
 * all members. The history is persisted in the `OperatorStore`. At startup, a node detects an earlier crash by finding
 * its last `started` event without a later `stopped` or `failed` event.
 */
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Log from "../../../engine/data/Log.ts"
import type { NodeId } from "../../../engine/data/LogPosition.ts"
import { isMember, reachable } from "../../../engine/data/membership/Membership.ts"
import { isAnswering } from "../../../engine/data/Progress.ts"
import { isLeader, type Leader, type State } from "../../../engine/data/State.ts"
import type { Fatal } from "../../../RaftError.ts"
import type { Notes } from "../../../Transport.ts"
import type { OperatorStore } from "../../alarms/operatorStore.ts"
import type { Current } from "../../driver/engineState.ts"
import * as JsonChannel from "../../primitives/jsonChannel.ts"

/** A lifecycle event of a member, or a change made by an operator. */
export interface HistoryEvent {
  /** The time of the event, in milliseconds since the Unix epoch, on the clock of the node that recorded it. */
  readonly at: number
  /** The node that the event concerns. */
  readonly node: NodeId
  /**
   * The kind of event. Newer versions may add kinds.
   *
   * - `started` and `stopped`: the application started or stopped a node.
   * - `failed`: a node stopped with a fatal error.
   * - `crashed`: a node restarted, and its previous run had recorded no stop.
   * - `lost`: a node no longer responds to the leader, and has not reported a stop.
   * - `returned`: a lost node responds again, or a stopped node responds after a restart that the leader missed.
   * - `changed`: an operator or an application changed the cluster.
   * - `backup`: a backup was taken.
   * - `call`: an operator requested a command of a typed service.
   */
  readonly kind: string
  /** A human-readable description. */
  readonly message: string
  /** Who requested the action. Absent for events that were not requested. */
  readonly by?: string
}

/** How many events are retained. The limit applies separately to events with and without `by`. */
const maxEvents = 50

/** How many of those may be calls, so that a script that runs commands does not evict the other actions. */
const maxCalls = 25

/** The maximum string lengths, in characters. */
const maxLength = { message: 300, by: 100 }

/** A member on a busy machine may be briefly unresponsive. Outages under this many milliseconds are not recorded. */
const minOutageMillis = 5000

/** When a stopped member responds again, the leader waits this many milliseconds for its `started` event. */
const startedTimeout = 5000

const Name = Schema.String.check(Schema.isMaxLength(255))

/** The JSON codec of an event, for storage, peers and the operator API. */
export const Json: Schema.Codec<HistoryEvent, unknown> = Schema.Struct({
  at: Schema.Finite,
  node: Name,
  kind: Name,
  message: Schema.String.check(Schema.isMaxLength(maxLength.message)),
  by: Schema.optionalKey(Schema.String.check(Schema.isMaxLength(maxLength.by)))
})

const messages = JsonChannel.make(Schema.Array(Json).check(Schema.isMaxLength(2 * maxEvents)))
const decodeStored = Schema.decodeUnknownOption(Schema.Array(Json))

/** The event kinds that indicate whether a node is running. */
const lifecycleKinds: ReadonlyArray<string> = ["started", "stopped", "failed", "crashed", "lost", "returned"]

/** The event kinds that indicate that a node is down. */
const downKinds: ReadonlyArray<string> = ["stopped", "failed", "lost"]

const isSame = (one: HistoryEvent, other: HistoryEvent): boolean =>
  one.at === other.at && one.node === other.node && one.kind === other.kind && one.message === other.message

/** The last start or stop that a node recorded itself. Ignores a leader's `lost` and `returned` events. */
const lastRunEvent = (events: ReadonlyArray<HistoryEvent>, id: NodeId): HistoryEvent | undefined =>
  events.findLast(({ kind, node }) => node === id && ["started", "stopped", "failed"].includes(kind))

const lastStart = (events: ReadonlyArray<HistoryEvent>, id: NodeId): HistoryEvent | undefined =>
  events.findLast(({ kind, node }) => node === id && kind === "started")

/** Whether the node last started with a version before 0.6.0. Only those versions evict their own last start. */
export const mayFollowOlderVersion = (record: Pick<OperatorStore, "read">, id: NodeId): boolean => {
  const events = Option.getOrElse(decodeStored(record.read("events")), () => [])
  const started = lastStart(events, id)
  return started === undefined ? events.length >= maxEvents : / with effect-raft 0\.[0-5]\./.test(started.message)
}

export interface Options {
  readonly current: Current
  readonly clock: Clock.Clock
  readonly notes: Notes
  readonly record: Pick<OperatorStore, "read" | "tryFlush" | "writeLater">
  /** The version description for the `started` event. */
  readonly program: string
}

export class EventHistory {
  private readonly options: Options
  private events: ReadonlyArray<HistoryEvent>
  /** Events to broadcast once this node is a member and a leader is known. */
  private unsent: ReadonlyArray<HistoryEvent> = []
  /** When each unresponsive member was first noticed, on this leader's clock. */
  private readonly silentSince = new Map<NodeId, number>()
  /** The last lifecycle event of each node that is down. Cached, because the leader checks them in every iteration. */
  private down: ReadonlyArray<HistoryEvent> = []
  /** For each event in `down`, when this leader last found the member unresponsive. */
  private readonly lastSilentAt = new WeakMap<HistoryEvent, number>()
  private hasEnded = false

  constructor(options: Options) {
    this.options = options
    this.events = Option.getOrElse(decodeStored(options.record.read("events")), () => [])
    options.notes.listen(this.receive)
    const { id } = options.current.state
    if (lastRunEvent(this.events, id)?.kind === "started") this.add("crashed", `${id} crashed or was killed`)
    this.add("started", `${id} started with ${options.program}`)
  }

  /** All events, in the order in which this node received them. */
  get all(): ReadonlyArray<HistoryEvent> {
    return this.events
  }

  /** The latest lifecycle event of each other member, and the latest backup. */
  get newest(): ReadonlyArray<HistoryEvent> {
    const { id, log } = this.options.current.state
    const others = reachable(Log.membership(log)).filter((member) => member.id !== id)
    return [
      ...others.map((member) => this.lastLifecycleEventOf(member.id)),
      this.events.findLast(({ kind }) => kind === "backup")
    ]
      .filter((event) => event !== undefined)
  }

  /** Records a local event and broadcasts it. */
  add(kind: string, message: string, by?: string): void {
    this.publish({ node: this.options.current.state.id, kind, message, ...(by !== undefined && { by }) })
  }

  /** On the leader, records members that have been unresponsive for too long. */
  private checkMembers(now: number, silent: ReadonlyArray<NodeId>): void {
    const { id } = this.options.current.state
    for (const node of silent) {
      const since = this.silentSince.get(node) ?? now
      const isLong = now - since >= minOutageMillis
      // Infinity marks a long outage as handled, so that later iterations do not report it again.
      this.silentSince.set(node, isLong ? Number.POSITIVE_INFINITY : since)
      // Do not report a node as lost if the history already shows that it is down.
      if (!isLong || this.down.some((event) => event.node === node)) continue
      const message = `${node} does not respond to ${id}. It has crashed or is partitioned`
      this.publish({ node, kind: "lost", message }, now - since)
    }
    for (const node of this.silentSince.keys()) if (!silent.includes(node)) this.silentSince.delete(node)
  }

  /**
   * Records `returned` for each member that responds although the history shows that it is down. A stopped member must
   * have been unresponsive first, because a member still responds during its graceful shutdown.
   */
  private checkDown({ id, now, role, settings }: State<Leader>): void {
    for (const progress of role.progress) {
      const { heardAt, id: node, servedUntil } = progress
      const event = this.down.find((each) => each.node === node)
      if (event === undefined || servedUntil !== undefined) continue
      if (!isAnswering(progress, now, settings.electionTimeout)) this.lastSilentAt.set(event, now)
      else if (event.kind === "lost" || heardAt - (this.lastSilentAt.get(event) ?? now) >= startedTimeout) {
        this.publish({ node, kind: "returned", message: `${node} responds to ${id} again` })
      }
    }
  }

  /** Records that the node is stopping, because of a fatal error or because the application closes it. */
  end(reason?: Fatal): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (this.hasEnded) return Effect.void
      this.hasEnded = true
      const { current: { state: { id } }, record } = this.options
      if (reason === undefined || reason.reason === "Stopped") {
        this.add("stopped", `${id} was stopped`)
        return Effect.void
      }
      this.add("failed", `${id} stopped with a fatal error: ${reason.message}`)
      return record.tryFlush
    })
  }

  /** Must be called after each loop iteration. `silent` lists the members that do not respond to this leader. */
  onIteration(state: State, silent: ReadonlyArray<NodeId>): void {
    if (!isLeader(state)) this.silentSince.clear()
    else if (silent.length + this.silentSince.size > 0) this.checkMembers(state.now, silent)
    if (this.down.length > 0 && isLeader(state)) this.checkDown(state)
    this.flush(state)
  }

  private flush({ id, leader, log }: State): void {
    // A new node finds the leader before its log has the membership, which lists the recipients.
    if (this.unsent.length === 0 || leader === undefined || !isMember(Log.membership(log), id)) return
    this.send(this.unsent)
    this.unsent = []
  }

  private lastLifecycleEventOf(node: NodeId): HistoryEvent | undefined {
    return this.events.findLast((event) => event.node === node && lifecycleKinds.includes(event.kind))
  }

  /** Records and broadcasts an event that occurred `ago` milliseconds ago. */
  private publish({ by, message, ...fields }: Omit<HistoryEvent, "at">, ago = 0): void {
    const event: HistoryEvent = {
      at: Math.round(this.options.clock.currentTimeMillisUnsafe() - ago),
      ...fields,
      message: message.slice(0, maxLength.message),
      ...(by !== undefined && { by: by.slice(0, maxLength.by) })
    }
    this.store([event])
    this.unsent = [...this.unsent, event].filter((each) => this.events.includes(each))
    const { state } = this.options.current
    // A removed node may never have a leader again, so it sends the event immediately.
    if (isMember(Log.membership(state.log), state.id)) this.flush(state)
    else this.send([event])
  }

  private store(events: ReadonlyArray<HistoryEvent>): void {
    const added = events.filter((event) => !this.events.some((known) => isSame(known, event)))
    if (added.length === 0) return
    // Keep arrival order instead of sorting by time, because the nodes' clocks may differ.
    const received = [...this.events, ...added]
    const oldCalls = received.filter(({ kind }) => kind === "call").slice(0, -maxCalls)
    const all = received.filter((event) => !oldCalls.includes(event))
    const requested = all.filter(({ by }) => by !== undefined).slice(-maxEvents)
    // The next start needs to know this run's version and how it ended, however old those events are.
    const { id } = this.options.current.state
    const own = new Set([lastStart(all, id), lastRunEvent(all, id)].filter((event) => event !== undefined))
    const others = [...all.filter((event) => event.by === undefined && !own.has(event)), ...own].slice(-maxEvents)
    this.events = all.filter((event) => requested.includes(event) || others.includes(event))
    this.down = this.events.filter((event) =>
      downKinds.includes(event.kind) && this.lastLifecycleEventOf(event.node) === event
    )
    this.options.record.writeLater({ events: this.events })
  }

  private send(events: ReadonlyArray<HistoryEvent>): void {
    const { current: { state: { id, log } }, notes } = this.options
    const bytes = messages.write(events)
    for (const member of reachable(Log.membership(log))) if (member.id !== id) notes.send(member.id, bytes)
  }

  private readonly receive = (bytes: Uint8Array, _from: NodeId, isClient: boolean): void => {
    if (!isClient) this.store(Option.getOrElse(messages.read(bytes), () => []))
  }
}

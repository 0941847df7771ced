/**
 * Alarms: problems that need an operator's attention, stored until an operator clears them.
 *
 * A problem may leave no other trace. For example, the leader repairs a follower's corrupt log automatically. The node
 * therefore persists its alarms in the `OperatorStore`.
 */
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { Index, NodeId } from "../../engine/data/LogPosition.ts"
import type { OperatorStore } from "./operatorStore.ts"

/** A problem on a node that an operator has not cleared yet. */
export interface Alarm {
  /**
   * The kind of alarm. Newer versions may add kinds.
   *
   * - `disk`: a disk has lost data, or could not be read.
   * - `command`: a command handler threw, which is a bug in the application.
   * - `state`: the states of the nodes have diverged.
   * - `replay`: after a restart, the handlers compute a different state, or may have done so.
   * - `room`: the disk is almost full.
   * - `stuck`: the state machine cannot finish an entry or a call. The alarm ends when that work finishes or is
   *   skipped.
   * - `deadline`: a service or custom state machine has not caught up with its deadlines for five minutes, or `due` or
   *   `onDue` keeps failing or makes no progress, or the `onOutcome` of a lease throws. The alarm ends with its cause.
   */
  readonly kind: string
  /** The node, command or entry that the alarm concerns. */
  readonly about: string
  /** The IDs of the members that a `state` alarm concerns. Unlike `about`, the list is never truncated. */
  readonly members?: ReadonlyArray<NodeId>
  /** A human-readable description. */
  readonly message: string
  /** When the alarm was raised, in milliseconds since the Unix epoch. */
  readonly since: number
}

export const kinds = ["disk", "command", "state", "room", "stuck", "replay", "deadline"] as const
export type Kind = typeof kinds[number]

/**
 * Whether alarms of this kind describe the present state. They carry the latest message, and are not stored, because a
 * restarted node finds their cause again.
 */
const isLive = (kind: string): boolean => kind === "deadline"

/** The maximum number of stored alarms per kind. Further ones are only logged. */
const maxPerKind = 16

/** The maximum lengths of an alarm's strings, in characters. */
export const maxLength = { about: 200, message: 500 }

/** The JSON codec of an alarm, for storage and for the operator API. */
export const Json: Schema.Codec<Alarm, unknown> = Schema.Struct({
  kind: Schema.String,
  about: Schema.String,
  members: Schema.optionalKey(Schema.Array(Schema.String)),
  message: Schema.String,
  since: Schema.Finite
})

const Stored = Schema.Struct({
  alarms: Schema.Array(Json),
  /** An operator has cleared the `command` alarms up to this index. */
  cleared: Schema.Natural
})
const decode = Schema.decodeUnknownOption(Stored)

/** Migrates a `state` alarm that an older version stored without `members`. */
const withMembers = (alarm: Alarm): Alarm =>
  alarm.kind === "state" ? { members: alarm.about.split(", "), ...alarm } : alarm

/** What an alarm concerns. For a `state` alarm, the sorted IDs of the members. */
type Subject = string | ReadonlyArray<NodeId>

const fieldsOf = (subject: Subject): Pick<Alarm, "about" | "members"> =>
  typeof subject === "string"
    ? { about: subject.slice(0, maxLength.about) }
    : { ...fieldsOf(subject.join(", ")), members: subject }

const isAbout = ({ about, members }: Alarm, subject: Subject): boolean =>
  typeof subject === "string"
    ? about === fieldsOf(subject).about
    : members?.length === subject.length && members.every((id, i) => id === subject[i])

const corruptListMessage = "the alarm list on this disk was corrupt, and earlier alarms are lost. Check this disk"

export interface Options {
  readonly record: Pick<OperatorStore, "flush" | "isDamaged" | "read" | "write">
  readonly clock: Clock.Clock
  /** The ID of this node. */
  readonly id: string
}

export class Alarms {
  private readonly options: Options
  private alarms: ReadonlyArray<Alarm> = []
  /** An operator has cleared the `command` alarms up to this index. */
  private cleared: Index = 0
  /** The last entry whose command threw. */
  private lastEntry: Index = 0

  constructor(options: Options) {
    this.options = options
    const { id, record } = options
    const read = decode({ alarms: record.read("alarms"), cleared: record.read("cleared") })
    if (!record.isDamaged && Option.isSome(read)) {
      this.alarms = read.value.alarms.map(withMembers)
      this.cleared = read.value.cleared
    } else this.raise("disk", id, corruptListMessage)
  }

  /** The uncleared alarms, oldest first. */
  get all(): ReadonlyArray<Alarm> {
    return this.alarms
  }

  has(kind: Kind, subject: Subject): boolean {
    return this.find(kind, subject) !== undefined
  }

  /** Raises an alarm, unless one with the same kind and subject exists. It is persisted asynchronously. */
  raise(kind: Kind, subject: Subject, message: string): void {
    const fields = fieldsOf(subject)
    const { clock, id } = this.options
    // `state` alarms that name this node mark its state as disputed, so they have a separate limit.
    const isOwn = ({ members = [] }: Pick<Alarm, "members">) => members.includes(id)
    const similar = this.alarms.filter((alarm) => alarm.kind === kind && isOwn(alarm) === isOwn(fields))
    const text = message.slice(0, maxLength.message)
    const existing = this.find(kind, subject)
    if (existing !== undefined && isLive(kind)) {
      this.alarms = this.alarms.with(this.alarms.indexOf(existing), { ...existing, message: text })
    }
    if (existing !== undefined || similar.length >= maxPerKind) return
    this.alarms = [...this.alarms, { kind, ...fields, message: text, since: clock.currentTimeMillisUnsafe() }]
    if (!isLive(kind)) this.write()
  }

  /**
   * Raises an alarm for a command that threw. A restart replays the log, so the same entry may throw again. If an
   * operator has already cleared that entry's alarm, the alarm is not raised again.
   */
  commandThrew(index: Index, command: string, message: string): void {
    this.lastEntry = index
    if (index > this.cleared) this.raise("command", command, message)
  }

  /** Removes an alarm whose cause has been repaired. */
  resolve(kind: Kind, subject: Subject): void {
    this.alarms = this.alarms.filter((alarm) => alarm.kind !== kind || !isAbout(alarm, subject))
    if (!isLive(kind)) this.write()
  }

  /** Clears the alarms of this kind, or all alarms. Succeeds with the cleared alarms once the change is persisted. */
  clear(kind: string | undefined): Effect.Effect<ReadonlyArray<Alarm>> {
    return Effect.suspend(() => {
      const matches = (alarm: Alarm) => kind === undefined || alarm.kind === kind
      const removed = this.alarms.filter(matches)
      this.alarms = this.alarms.filter((alarm) => !matches(alarm))
      if (removed.some((alarm) => alarm.kind === "command")) this.cleared = Math.max(this.cleared, this.lastEntry)
      if (removed.length > 0) this.write()
      return Effect.as(this.options.record.flush, removed)
    })
  }

  private find(kind: Kind, subject: Subject): Alarm | undefined {
    return this.alarms.find((alarm) => alarm.kind === kind && isAbout(alarm, subject))
  }

  private write(): void {
    this.options.record.write({ alarms: this.alarms.filter(({ kind }) => !isLive(kind)), cleared: this.cleared })
  }
}

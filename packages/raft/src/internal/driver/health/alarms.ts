/**
 * What an operator must look at, kept until an operator clears it.
 *
 * The cause of an alarm may leave no other trace: a leader repairs the log of a damaged disk, and a restart forgets a
 * command that threw. So the node keeps the list in its `OperatorStore`.
 */
import type * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { Index } from "../../../engine/data/LogPosition.ts"
import type { OperatorStore } from "./operatorStore.ts"

/** Something that has happened on a node or to it, and that an operator has not cleared yet. */
export interface Alarm {
  /**
   * - `disk`: a disk has lost something.
   * - `command`: a command has thrown. It is a mistake in the program.
   * - `state`: the states of the nodes differ.
   * - `room`: the disk is almost full.
   *
   * Later releases may have other kinds.
   */
  readonly kind: string
  /** The node, the command or the entry that it is about. */
  readonly about: string
  readonly message: string
  /** When it was raised, in milliseconds since 1970. */
  readonly since: number
}

export const kinds = ["disk", "command", "state", "room"] as const
export type Kind = typeof kinds[number]

/** How many alarms of one kind are kept. The log has the others. */
const maxOfKind = 16

/** The longest texts in an alarm, in characters. */
const maxLength = { about: 200, message: 500 }

/** An alarm as JSON, for the disk and for operators. */
export const Json: Schema.Codec<Alarm, unknown> = Schema.Struct({
  kind: Schema.String,
  about: Schema.String,
  message: Schema.String,
  since: Schema.Finite
})

const Kept = Schema.Struct({
  alarms: Schema.Array(Json),
  /** An operator has cleared the alarms of commands in entries up to this one. */
  cleared: Schema.Natural
})
const decode = Schema.decodeUnknownOption(Kept)

const unreadable = "the list of alarms on this disk was damaged, and earlier alarms are lost. Check this disk"

export interface Options {
  readonly record: Pick<OperatorStore, "isDamaged" | "keep" | "read" | "write">
  readonly clock: Clock.Clock
  /** The name of this node. */
  readonly id: string
}

export class Alarms {
  private readonly options: Options
  private alarms: ReadonlyArray<Alarm> = []
  private cleared: Index = 0
  /** The last entry whose command threw. */
  private lastEntry: Index = 0

  constructor(options: Options) {
    this.options = options
    const { id, record } = options
    const read = decode({ alarms: record.read("alarms"), cleared: record.read("cleared") })
    if (!record.isDamaged && Option.isSome(read)) ({ alarms: this.alarms, cleared: this.cleared } = read.value)
    else this.raise("disk", id, unreadable)
  }

  /** Those that nobody has cleared, oldest first. */
  get all(): ReadonlyArray<Alarm> {
    return this.alarms
  }

  has(kind: Kind, about: string): boolean {
    return this.alarms.some((alarm) => alarm.kind === kind && alarm.about === about.slice(0, maxLength.about))
  }

  /** Raises an alarm, unless there is one of this kind about the same. It is on the disk soon after. */
  raise(kind: Kind, about: string, message: string): void {
    const name = about.slice(0, maxLength.about)
    if (this.has(kind, name) || this.alarms.filter((alarm) => alarm.kind === kind).length >= maxOfKind) return
    const since = this.options.clock.currentTimeMillisUnsafe()
    this.alarms = [...this.alarms, { kind, about: name, message: message.slice(0, maxLength.message), since }]
    this.write()
  }

  /** Raises an alarm about a command that threw. After a restart the node applies entries again that it had applied. */
  commandThrew(index: Index, command: string, message: string): void {
    this.lastEntry = index
    if (index > this.cleared) this.raise("command", command, message)
  }

  /**
   * Clears the alarms of this kind, or all. Succeeds with those that it has cleared, once the disk has forgotten them.
   */
  clear(kind: string | undefined): Effect.Effect<ReadonlyArray<Alarm>> {
    return Effect.suspend(() => {
      const isMeant = (alarm: Alarm) => kind === undefined || alarm.kind === kind
      const gone = this.alarms.filter(isMeant)
      this.alarms = this.alarms.filter((alarm) => !isMeant(alarm))
      if (gone.some((alarm) => alarm.kind === "command")) this.cleared = Math.max(this.cleared, this.lastEntry)
      if (gone.length > 0) this.write()
      return Effect.as(this.options.record.keep, gone)
    })
  }

  private write(): void {
    this.options.record.write({ alarms: this.alarms, cleared: this.cleared })
  }
}

/** Reports what each command and each call of `onDue` has done, while a sole member listens; see `results.ts`. */
import type { LogPosition } from "../../../engine/data/LogPosition.ts"
import type { PackedCommands } from "../../machine/packedCommands.ts"
import { isChecked, type ReplayTrace } from "../../machine/replayTrace.ts"
import type { Producer, Result } from "../../machine/results.ts"
import { mixText } from "../../primitives/mix.ts"
import { delta, version } from "../../state/delta/stateDelta.ts"
import type { Rule } from "../../state/normalize/stateRule.ts"
import { isWithoutEffect } from "./replies.ts"
import { ReplyChecksum } from "./replyChecksum.ts"
import type { Route } from "./routes.ts"
import type { Slot } from "./slot.ts"

interface Command {
  readonly route: Route
  readonly producer: Producer
  readonly services: ReadonlyArray<string>
  readonly replies: ReplyChecksum | undefined
}

/** Under the legacy rule, a restart can change a state. A `toJSON` may throw, and so may a full stack. */
const changeOf = (before: unknown, after: unknown, rule: Rule, path?: number): number | undefined => {
  try {
    return rule === "legacy" ? undefined : delta(before, after, path)
  } catch {
    return undefined
  }
}

/** A getter of the reply may throw. */
const checksumOf = (reply: unknown, replies: ReplyChecksum | undefined): number | undefined => {
  try {
    return replies?.of(reply)
  } catch {
    return undefined
  }
}

export class ResultReporter {
  readonly #trace: ReplayTrace
  readonly #commands = new Map<Route, Command>()
  readonly #timedSlots: ReadonlyArray<Slot>
  readonly #timedIds: ReadonlyArray<string>
  #ofDue: Producer | undefined
  /** The latest command. While its handler runs, `before` is the state that it has received. */
  #latest: Command | undefined
  #isRunning = false
  #before: unknown
  /** The states of `timedSlots` before the calls of `onDue` in the current entry, if there are any. */
  #beforeWake: ReadonlyArray<readonly [Slot, unknown]> | undefined

  constructor(trace: ReplayTrace, timedSlots: ReadonlyArray<Slot>) {
    this.#trace = trace
    this.#timedSlots = timedSlots.filter(({ id }) => isChecked(id)).toSorted((one, other) => one.id < other.id ? -1 : 1)
    this.#timedIds = this.#timedSlots.map(({ id }) => id)
  }

  beforeCommand(route: Route): void {
    if (this.#trace.listener === undefined || !route.isChecked) return
    if (this.#latest?.route !== route) this.#latest = this.#commands.get(route) ?? this.#describe(route)
    this.#isRunning = true
    this.#before = route.slot.state
  }

  afterCommand(commands: PackedCommands, offset: number, reply: unknown, rule: Rule): void {
    if (!this.#isRunning || this.#latest === undefined) return
    const { producer, replies, route: { slot }, services } = this.#latest
    const change = changeOf(this.#before, slot.state, rule)
    this.#isRunning = false
    this.#before = undefined
    if (this.#trace.edited.size > 0) this.#trace.onReceipt(slot.id, commands.indexOf(offset))
    const hasFailed = change === 0 && isWithoutEffect(reply)
    const checksum = hasFailed ? undefined : checksumOf(reply, replies)
    this.#trace.listener?.onCommand(commands.indexOf(offset), commands.termOf(offset), commands.nowOf(offset), {
      producer,
      services,
      isSealed: slot.isSealed,
      change,
      hasFailed,
      reply: checksum ?? 0,
      hasWholeReply: checksum !== undefined && replies?.isWhole === true
    })
  }

  afterBatch(): void {
    this.#trace.listener?.flush()
  }

  beforeWake(): void {
    if (this.#trace.listener !== undefined) this.#beforeWake = this.#timedSlots.map((slot) => [slot, slot.state])
  }

  /** See `TypedMachine.afterTime`. */
  afterTime({ index, term }: LogPosition, now: number, rule: Rule): void {
    if (this.#timedSlots.length > 0) this.#trace.listener?.onTime(index, term, now, this.#resultOfTime(rule))
    this.#beforeWake = undefined
  }

  #resultOfTime(rule: Rule): Result {
    const changed: Array<string> = []
    let change = rule === "legacy" ? undefined : 0
    for (const [{ id, state }, before] of this.#beforeWake ?? []) {
      const own = changeOf(before, state, rule, mixText(1, id))
      if (own !== 0) changed.push(id)
      change = own === undefined || change === undefined ? undefined : change + own | 0
    }
    return {
      producer: this.#ofDue ??= this.#describeDue(),
      services: this.#timedIds,
      isSealed: this.#timedSlots.every(({ isSealed }) => isSealed),
      change,
      hasFailed: false,
      reply: changed.reduce(mixText, 0),
      hasWholeReply: false
    }
  }

  #describeDue(): Producer {
    const label = this.#timedIds.map((id) => `${id}.onDue`).join(" or ")
    const source = this.#timedSlots.map(({ service: { due, onDue } }) => `${due} ${onDue}`).join()
    return this.#producerOf(label, "onDue", this.#timedIds, source, 0)
  }

  #describe(route: Route): Command {
    const { label, slot: { id, service } } = route
    const schema = service.described.commands[label.slice(id.length + 1)]?.success.ast
    const replies = schema && new ReplyChecksum(schema)
    const services = [id]
    const producer = this.#producerOf(label, label, services, this.#trace.sources.get(label) ?? "", replies?.form ?? 0)
    const command = { route, producer, services, replies }
    this.#commands.set(route, command)
    return command
  }

  #producerOf(label: string, name: string, ids: ReadonlyArray<string>, source: string, replyForm: number): Producer {
    const stateForm = ids.map((id) => this.#trace.forms.get(id) ?? "").reduce(mixText, 0)
    return { label, key: mixText(version, name), stateForm, replyForm, source: mixText(0, source) }
  }
}

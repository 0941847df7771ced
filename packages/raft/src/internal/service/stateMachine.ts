/**
 * The state machine of a typed service: it holds the state as an immutable value, and runs the user's handlers on it.
 *
 * A handler that throws has changed nothing, for the state is replaced only by what a handler returns. Handlers depend
 * on their arguments alone, so it throws on every node, and all nodes go on with the same state.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import type { Index, LogPosition } from "../../engine/data/LogPosition.ts"
import * as Text from "../../shared/Text.ts"
import * as StateMachine from "../../StateMachine.ts"
import { type ApplyPacked, applyPacked, PackedCommands } from "../driver/packedCommands.ts"
import { messageOf } from "../primitives/defects.ts"
import * as Eager from "../primitives/eager.ts"
import { type Codecs, Unsupported } from "./codec/codecs.ts"
import { MutationCheck } from "./determinism/mutationCheck.ts"
import { Gate } from "./determinism/stripUnknownFields.ts"
import * as HandlerResult from "./handlerResult.ts"
import { type Answered, isQuestion, nothing, type Question, Review } from "./localQueries.ts"
import { isExhaustion } from "./resourceErrors.ts"
import { restoreFrom } from "./snapshot/restoreState.ts"
import type { StateCodec } from "./upgrade/stateMigrations.ts"
import * as Selector from "./watch/selector.ts"

export type Apply = (
  state: unknown,
  payload: unknown,
  at: LogPosition,
  now: number
) => HandlerResult.HandlerResult
export type Look = (state: unknown, payload: unknown, applied: Index, now: number) => unknown

/** The reply of a command that has failed with an error of its own. */
class ExpectedError extends Data.Class<{ readonly error: unknown }> {}

/** Whether the reply is an error of the command's own. */
export const isExpectedError = (reply: unknown): reply is { readonly error: unknown } => reply instanceof ExpectedError

/** What the caller gets for a reply of `apply`. */
export const replyOf = (reply: unknown): Effect.Effect<unknown, unknown> =>
  reply instanceof ExpectedError ? Effect.fail(reply.error) : Effect.succeed(reply)

/** Whether a reply says that the command has changed nothing. */
export const isWithoutEffect = (reply: unknown): boolean =>
  reply instanceof ExpectedError || reply instanceof StateMachine.CommandFailed

const isCommand = (work: unknown): work is StateMachine.Command =>
  typeof work === "object" && work !== null && "position" in work && "payload" in work
  && Text.isBytes(work.payload)

/** See `Replicated.RefusesInvalidStates`. */
export const RefusesInvalidStates = Context.Reference<boolean>("effect-raft/RefusesInvalidStates", {
  defaultValue: () => false
})

export interface Options {
  /** The name of the service. */
  readonly id: string
  readonly codecs: Codecs
  readonly snapshots: StateCodec
  readonly initial: unknown
  readonly handlers: object
  /** See `StateMachine`. */
  readonly abilities?: ReadonlyArray<string>
  readonly due?: (state: unknown, agreed: ReadonlyArray<string>) => number
  readonly onDue?: (state: unknown, now: number, agreed: ReadonlyArray<string>) => Woken
  /** The revision of what a query can see, if the state has several parts. */
  readonly revisionOf?: (state: unknown, tag: string) => number
  /** Names a command or a query for log lines. */
  readonly nameOf?: (tag: string) => string
}

/** A state after something was due, and the names of the parts that were; undefined for a state without parts. */
interface Woken {
  readonly state: unknown
  readonly parts: ReadonlyArray<string> | undefined
}

/** The functions of more commands at a time are not measured: that takes as long as a quick function. */
const mostMeasured = 8

class Machine {
  private readonly options: Options
  private readonly handlers: ReadonlyMap<string, unknown>
  private state: unknown
  /** A number that grows with each new state. */
  private revision = 0
  private isStrict = false
  private readonly gate: Gate
  /** Commands that have returned a state that fails a check. Each is logged once. */
  private readonly told = new Set<string>()
  private warnings: Array<Effect.Effect<void>> = []
  private readonly oldStates: MutationCheck
  /** Measures the functions of the commands that are being applied; undefined if there are many of them. */
  private clock: Clock.Clock | undefined
  /** How long these functions have taken, in nanoseconds. */
  private inFunctions = 0

  constructor(options: Options) {
    this.options = options
    this.gate = new Gate(options.codecs)
    this.oldStates = new MutationCheck(options.snapshots.encode)
    this.handlers = new Map(Object.entries(options.handlers))
    this.state = options.initial
  }

  /** Applies commands within the call. Only warnings are left for the effect. */
  apply(commands: PackedCommands, isStrict: boolean, clock: Clock.Clock): Effect.Effect<ReadonlyArray<unknown>> {
    this.isStrict = isStrict
    this.clock = commands.length > mostMeasured ? undefined : clock
    this.inFunctions = 0
    const replies: Array<unknown> = []
    const textOf = commands.decoder()
    for (let place = 0; place < commands.length; place++) {
      const reply = this.applyOne(commands, place, textOf)
      replies.push(reply)
      if (reply instanceof StateMachine.CommandUnsupported) break
    }
    return this.afterWarnings(replies)
  }

  private afterWarnings<A>(value: A): Effect.Effect<A> {
    const { warnings } = this
    if (warnings.length === 0) return Effect.succeed(value)
    this.warnings = []
    return Effect.as(Effect.all(warnings, { discard: true }), value)
  }

  read(query: unknown, applied: Index, now: number): Effect.Effect<unknown> {
    if (query instanceof Review) {
      query.run((question, last) => {
        query.newest = question
        return this.again(question, last, applied, now)
      })
      return this.afterWarnings(undefined)
    }
    if (!isQuestion(query)) throw new Error("a typed service answers queries of its own client only")
    return this.afterWarnings(this.answer(query, applied, now))
  }

  /** See `StateMachine.timeInFunctions`. */
  timeInFunctions(): number | undefined {
    return this.clock === undefined ? undefined : this.inFunctions / 1_000_000
  }

  /** Calls the function of a command, and measures it. */
  private run(tag: string, payload: unknown, at: LogPosition, now: number): unknown {
    const { clock } = this
    if (clock === undefined) return this.call(tag, payload, at, now)
    const begin = clock.monotonicTimeNanosUnsafe()
    try {
      return this.call(tag, payload, at, now)
    } finally {
      this.inFunctions += Number(clock.monotonicTimeNanosUnsafe() - begin)
    }
  }

  private answer({ payload, tag }: Question, applied: Index, now: number): unknown {
    const answer = this.call(tag, payload, applied, now)
    HandlerResult.silence(answer)
    return answer
  }

  /** Answers a query that is watched. It runs only once on the same state, or on the same part of it. */
  private again(question: Question, last: Answered, applied: Index, now: number): Answered {
    const { payload, tag } = question
    const revision = this.options.revisionOf?.(this.state, tag) ?? this.revision
    if (last.revision === revision) return last
    const partOf = Selector.find(this.handler(tag))
    if (partOf === undefined) return { revision, answer: this.answer(question, applied, now) }
    const part = partOf(this.state, payload)
    const isSame = last !== nothing && Selector.isSame(last.part, part)
    return { revision, part, answer: isSame ? last.answer : this.answer(question, applied, now) }
  }

  /**
   * Calls a function of the service, and warns if it changes the state that it was given. A command gets its position,
   * and a query the last entry that is applied.
   */
  private call<At extends LogPosition | Index>(tag: string, payload: unknown, at: At, now: number): unknown {
    const { state } = this
    // The type of the handler's payload comes from the schema that has decoded it.
    const run = this.handler(tag) as (state: unknown, payload: unknown, at: At, now: number) => unknown
    const hasChanged = this.oldStates.watch(tag, state)
    if (hasChanged === undefined) return run(state, payload, at, now)
    try {
      return run(state, payload, at, now)
    } finally {
      if (hasChanged()) {
        const advice = "It must return a new one instead, or nodes can differ after a restart"
        this.warnings.push(Effect.logWarning(`${this.label(tag)} has changed the state that it was given. ${advice}`))
      }
    }
  }

  due(agreed: ReadonlyArray<string>): number {
    return this.options.due?.(this.state, agreed) ?? Number.POSITIVE_INFINITY
  }

  wake(now: number, agreed: ReadonlyArray<string>): ReadonlyArray<string> | undefined {
    const woken = this.options.onDue?.(this.state, now, agreed)
    if (woken !== undefined) this.become(woken.state)
    return woken?.parts
  }

  snapshot(): Iterable<Uint8Array> {
    return this.options.snapshots.encode(this.state)
  }

  keep(): StateMachine.KeptState {
    return this.options.snapshots.keep(this.state)
  }

  /** Replaces the state, for example by that of a snapshot. */
  become(state: unknown): void {
    if (!Object.is(state, this.state)) this.revision++
    this.state = state
  }

  nameOf(work: unknown): string | undefined {
    if (work instanceof Review) return this.nameOf(work.newest)
    const tag = isQuestion(work) ? work.tag : isCommand(work) ? this.options.codecs.tagOf(work.payload) : undefined
    return tag === undefined ? undefined : this.label(tag)
  }

  private readonly label = (tag: string): string => this.options.nameOf?.(tag) ?? `${this.options.id}.${tag}`

  private handler(tag: string): object {
    const found = this.handlers.get(tag)
    if (typeof found !== "function") throw new Error(`the service has no handler for ${tag}`)
    return found
  }

  private applyOne(commands: PackedCommands, place: number, textOf: (place: number) => string): unknown {
    const position = { term: commands.termOf(place), index: commands.indexOf(place) }
    const { codecs, id } = this.options
    let name = "a command"
    try {
      const command = codecs.readCommand(commands.bytes, commands.startOf(place), commands.endOf(place))
        ?? codecs.decodeCommand(textOf(place))
      name = command[0]
      const outcome = this.run(name, command[1], position, commands.nowOf(place))
      if (!HandlerResult.isPair(outcome)) {
        return new ExpectedError({ error: HandlerResult.errorOf(this.label(name), outcome) })
      }
      const reply = HandlerResult.replyOf(outcome)
      this.become(this.accept(outcome[0], name, position.index))
      return reply
    } catch (defect) {
      if (isExhaustion(defect)) {
        const why = messageOf(defect)
        throw new Error(`${this.label(name)} in entry ${position.index} used up the stack or the memory: ${why}`, {
          cause: defect
        })
      }
      const detail = whyUnsupported(defect)
      if (detail !== undefined) return new StateMachine.CommandUnsupported({ detail: `${id}: ${detail}` })
      return new StateMachine.CommandFailed({ command: this.label(name), defect })
    }
  }

  /** Returns the new state as it is kept. Throws if it must not be. */
  private accept(after: unknown, tag: string, index: Index): unknown {
    const { gate } = this
    const accepted = gate.accept(this.state, after)
    if (gate.fault !== undefined) {
      throw new TypeError(`${this.label(tag)} returned a state that a snapshot cannot hold: ${gate.fault}`)
    }
    if (gate.invalid === undefined) return accepted
    const why = `the state that ${this.label(tag)} returned in entry ${index} fails a check: ${gate.invalid}`
    if (this.isStrict) throw new TypeError(why)
    if (!this.told.has(tag)) this.warnings.push(Effect.logWarning(`${why}. It is kept as it is`))
    this.told.add(tag)
    return accepted
  }
}

/** A handler can throw anything, even an object that throws on every access. */
const whyUnsupported = (defect: unknown): string | undefined => {
  try {
    return defect instanceof Unsupported ? defect.message : undefined
  } catch {
    return undefined
  }
}

export const make = (options: Options): StateMachine.StateMachine["Service"] => {
  const machine = new Machine(options)
  const applyIn = (context: Context.Context<never>): ApplyPacked => {
    const isStrict = Context.get(context, RefusesInvalidStates)
    const clock = Context.get(context, Clock.Clock)
    return (commands) => machine.apply(commands, isStrict, clock)
  }
  const apply = (commands: ReadonlyArray<StateMachine.Command>) =>
    Effect.contextWith((context: Context.Context<never>) => applyIn(context)(PackedCommands.of(commands)))
  return {
    ...StateMachine.makeBatched({
      apply: () => [],
      read: () => undefined,
      snapshot: () => machine.snapshot(),
      restore: () => {}
    }),
    apply: applyPacked.attach(apply, applyIn),
    timeInFunctions: () => machine.timeInFunctions(),
    restore: (pieces) =>
      Effect.map(restoreFrom(options.id, options.snapshots, pieces), (state) => machine.become(state)),
    read: Eager.read.attach(
      (query: unknown, applied: Index, now = 0) => Effect.suspend(() => machine.read(query, applied, now)),
      (query, applied, now = 0) => {
        try {
          return machine.read(query, applied, now)
        } catch (defect) {
          return Effect.die(defect)
        }
      }
    ),
    nameOf: (work) => machine.nameOf(work),
    keep: () => machine.keep(),
    ...(options.abilities !== undefined && { abilities: options.abilities }),
    ...(options.due !== undefined && {
      due: (agreed) => machine.due(agreed),
      wake: (now, agreed) => machine.wake(now, agreed)
    })
  }
}

/**
 * The state machine of a node's typed services: keeps each immutable state in a slot, and runs the handlers on it.
 *
 * A handler that throws changes nothing, because the state is only replaced by a handler's return value. Handlers are
 * deterministic, so such a handler throws on every node, and all nodes continue with the same state.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Index, LogPosition } from "../../../engine/data/LogPosition.ts"
import { SnapshotCapabilities } from "../../../shared/SnapshotCapabilities.ts"
import * as Text from "../../../shared/Text.ts"
import * as StateMachine from "../../../StateMachine.ts"
import type { WorkMeter } from "../../clocks/timeBudget.ts"
import { type ApplyPacked, type PackedCommands, unpacked } from "../../machine/packedCommands.ts"
import { isChecked, ReplayTrace } from "../../machine/replayTrace.ts"
import type { TypedMachine } from "../../machine/typedMachine.ts"
import { isExhaustion } from "../../primitives/resourceErrors.ts"
import { messageOf } from "../../reporting/defects.ts"
import { sharingRows } from "../../sortedMap/validation.ts"
import { Rejection, ruleFor } from "../../state/normalize/stateRule.ts"
import * as WholeCopies from "../../state/normalize/wholeCopies.ts"
import type { Conversion } from "../../state/snapshot/partCodec.ts"
import { Unsupported } from "../../state/snapshot/unsupported.ts"
import { mutationCount } from "../../table/indexSet.ts"
import * as HandlerResult from "../definition/handlerResult.ts"
import {
  CurrentState,
  isQueryRequest,
  noResult,
  type QueryRequest,
  type QueryResult,
  RerunBatch,
  StateRead
} from "../definition/localQueries.ts"
import { abilitiesOf, codecsOf, type HostedServices, isOwner, isSingle, nameIn } from "../definition/multiService.ts"
import type { Codecs } from "../format/codecs.ts"
import type { StateCodec } from "../format/stateMigrations.ts"
import { capabilities } from "../legacy/capabilities.ts"
import * as CommandRules from "../legacy/commandRules.ts"
import * as LegacySnapshots from "../legacy/snapshots.ts"
import { normalizeInitial } from "../restore/initialState.ts"
import { restoreFrom, withoutParts } from "../restore/restoreState.ts"
import * as Selector from "../watch/selector.ts"
import { DateConversion } from "./dateConversion.ts"
import * as InvalidRowsReport from "./invalidRowsReport.ts"
import { mutationWarning } from "./mutationCheck.ts"
import { initialStates, snapshotsOf, stabilizeStored, type States } from "./nodeSnapshots.ts"
import { type Observer, type Route, routesOf } from "./routes.ts"
import { isInitial, Slot } from "./slot.ts"

/** The reply of a command that failed with a declared error. */
class ExpectedError extends Data.Class<{ readonly error: unknown }> {}

/** Whether the reply is a declared error. */
export const isExpectedError = (reply: unknown): reply is { readonly error: unknown } => reply instanceof ExpectedError

/** Converts a reply of `apply` to the caller's result. */
export const replyOf = (reply: unknown): Effect.Effect<unknown, unknown> =>
  reply instanceof ExpectedError ? Effect.fail(reply.error) : Effect.succeed(reply)

/** Whether a reply means that the command changed nothing. */
export const isWithoutEffect = (reply: unknown): boolean =>
  reply instanceof ExpectedError || reply instanceof StateMachine.CommandFailed

const isCommand = (work: unknown): work is StateMachine.Command =>
  typeof work === "object" && work !== null && "position" in work && "payload" in work
  && Text.isBytes(work.payload)

/** See `Replicated.RejectInvalidStates`. */
export const RejectInvalidStates = Context.Reference<boolean>("effect-raft/RefusesInvalidStates", {
  defaultValue: () => false
})

/** See `Replicated.NormalizesStates`. */
export const NormalizesStates = Context.Reference<boolean>("effect-raft/NormalizesStates", { defaultValue: () => true })

export interface Options {
  /** The result of `codecsOf`, if the caller has it already. */
  readonly codecs?: Codecs
  /** Receives the warnings and errors of `due` and `onDue`. */
  readonly log?: (line: Effect.Effect<void>) => void
  /** See `HandlerObserver`. */
  readonly observe?: Observer | undefined
  /** See `ReplayTrace`. */
  readonly sources?: ReplayTrace["sources"]
  /**
   * Whether a union drops a field of some service's initial state. If so, snapshots skip the check for lost fields.
   * With the check, an existing cluster could no longer take snapshots.
   */
  readonly losesInitialField?: boolean
  /** Whether the log records a `firstCapability`, which marks the entry at which feature level 2 starts. */
  readonly recordsFirst?: boolean
  /** Called with the capabilities of a snapshot before its state is decoded. */
  readonly beforeRestore?: (agreed: ReadonlyArray<string>) => void
  /** The capabilities to advertise beside those of `abilitiesOf`. */
  readonly abilities?: ReadonlyArray<string>
  /** See `commandFallback.ts`. */
  readonly trackRollouts?: ((name: string, index: Index) => Index | undefined) | undefined
}

/** Handlers in larger batches are not timed, because timing costs as much as a fast handler. */
const maxTimedBatch = 8

class Machine {
  readonly trace: ReplayTrace
  onRolledOut: ((index: Index) => void) | undefined
  /** Defined if a service has dates. */
  readonly dateConversion: DateConversion | undefined
  private readonly services: HostedServices
  private readonly options: Options
  /** The ID of the first service, for messages that concern no particular one. */
  private readonly id: string
  readonly slots: ReadonlyArray<Slot>
  /** The slots of the services that have `due`. */
  readonly timedSlots: ReadonlyArray<Slot>
  private readonly routes: ReadonlyMap<string, Route>
  private readonly label: (name: string) => string
  private readonly codecs: Codecs
  private readonly snapshots: StateCodec<States>
  /** Selects the JSON codec for stored snapshots. */
  private readonly conversion: Conversion
  private readonly reportInvalidRows: ReturnType<typeof InvalidRowsReport.make>
  private isStrict = false
  private readonly rulesFor: ReturnType<typeof CommandRules.make>
  /** Chosen in `agree`. */
  private rules: CommandRules.CommandRules
  /** The capabilities that the cluster has enabled. */
  private agreed: ReadonlyArray<string> = []
  /** The revision of the state that was restored from a snapshot, until `agree` reports its capabilities. */
  private restoredRevision: number | undefined
  /** The keys of the warnings that were already logged. Each command logs each kind of warning only once. */
  private readonly logged = new Set<string>()
  private warnings: Array<Effect.Effect<void>> = []
  /** Times the handlers of the current batch; undefined if the batch is too large. */
  private clock: Clock.Clock | undefined
  /** The time spent in those handlers, in nanoseconds. */
  private handlerNanos = 0

  constructor(services: HostedServices, options: Options) {
    const { calendar, first, others } = services
    const { codecs = codecsOf(services), log = () => {} } = options
    this.services = services
    this.options = options
    this.id = first.described.id
    this.slots = [first, ...others].map((service) => new Slot(service, calendar, log))
    const formOf = ({ service, state }: Slot) => service.snapshots.keep(state, "normalized").form
    this.trace = new ReplayTrace(options.sources, new Map(this.slots.map((slot) => [slot.id, formOf(slot)])))
    this.timedSlots = this.slots.filter(({ service }) => service.due !== undefined)
    this.routes = routesOf(services, this.slots, options.observe)
    this.label = nameIn(services)
    this.codecs = codecs
    this.snapshots = snapshotsOf(services)
    this.reportInvalidRows = InvalidRowsReport.make([first, ...others])
    this.dateConversion = calendar && new DateConversion(this.slots, calendar)
    this.conversion = options.losesInitialField === true ? "tolerant" : "checked"
    this.rulesFor = CommandRules.make(services, options.recordsFirst === true)
    this.rules = this.rulesFor("legacy", [])
  }

  /** Applies commands synchronously. The returned effect only logs warnings. */
  apply(commands: PackedCommands, isStrict: boolean, clock: Clock.Clock): Effect.Effect<ReadonlyArray<unknown>> {
    this.isStrict = isStrict
    this.clock = commands.length > maxTimedBatch ? undefined : clock
    this.handlerNanos = 0
    return this.afterWarnings(sharingRows(this.rules.findings.sharesRows, () => this.applyAll(commands)))
  }

  private applyAll(commands: PackedCommands): ReadonlyArray<unknown> {
    const replies: Array<unknown> = []
    const textOf = commands.decoder()
    for (let offset = 0; offset < commands.length; offset++) {
      const reply = this.applyOne(commands, offset, textOf)
      const isUnsupported = reply instanceof StateMachine.CommandUnsupported
      const isSkipped = isUnsupported && this.trace.skips(commands.indexOf(offset), reply.detail)
      replies.push(isSkipped ? new ExpectedError({ error: reply }) : reply)
      if (isUnsupported && !isSkipped) break
    }
    return replies
  }

  private afterWarnings<A>(value: A): Effect.Effect<A> {
    const { warnings } = this
    if (warnings.length === 0) return Effect.succeed(value)
    this.warnings = []
    return Effect.as(Effect.all(warnings, { discard: true }), value)
  }

  read(query: unknown, applied: Index, now: number): Effect.Effect<unknown> {
    if (query instanceof RerunBatch) {
      query.run((request, last) => {
        query.newest = request
        return this.rerun(request, last, applied, now)
      })
      return this.afterWarnings(undefined)
    }
    if (query instanceof StateRead) {
      const value = this.slots.find(({ id }) => id === query.id)?.state
      return Effect.succeed(new CurrentState({ value, asOf: applied }))
    }
    if (!isQueryRequest(query)) throw new Error("a typed service accepts queries only from its own client")
    return this.afterWarnings(this.runQuery(query, applied, now))
  }

  /** See `StateMachine.timeInFunctions`. */
  timeInFunctions(): number | undefined {
    return this.clock === undefined ? undefined : this.handlerNanos / 1_000_000
  }

  /** Calls a command handler and times it. */
  private run(route: Route, payload: unknown, at: LogPosition, now: number): unknown {
    const { clock } = this
    if (clock === undefined) return this.call(route, payload, at, now)
    const start = clock.monotonicTimeNanosUnsafe()
    try {
      return this.call(route, payload, at, now)
    } finally {
      this.handlerNanos += Number(clock.monotonicTimeNanosUnsafe() - start)
    }
  }

  private runQuery({ payload, tag }: QueryRequest, applied: Index, now: number): unknown {
    const result = this.call(this.routeOf(tag), payload, applied, now)
    HandlerResult.ignoreRejection(result)
    return result
  }

  /** Evaluates a watched query. Reuses `last` if the state, or the part that the query selects, is unchanged. */
  private rerun(request: QueryRequest, last: QueryResult, applied: Index, now: number): QueryResult {
    const { payload, refresh, tag } = request
    const { label, selector, slot: { revision, state }, takesDate } = this.routeOf(tag)
    if (last.revision === revision) return last
    if (last === noResult && takesDate && refresh === undefined) this.warnOnce(`watched ${label}`, notRefreshed(label))
    if (selector === undefined) return { revision, asOf: applied, value: this.runQuery(request, applied, now) }
    const selected = selector(state, payload)
    const isSame = last !== noResult && Selector.isSame(last.selected, selected)
    return { revision, asOf: applied, selected, value: isSame ? last.value : this.runQuery(request, applied, now) }
  }

  /** Calls a handler, and warns if it mutates the state. */
  private call({ handler, label, slot }: Route, payload: unknown, at: LogPosition | Index, now: number): unknown {
    const { state } = slot
    const hasChanged = slot.mutationCheck.watch(label, state)
    const mutations = mutationCount()
    try {
      return handler(state, payload, at, now)
    } finally {
      if (mutationCount() !== mutations || hasChanged?.()) {
        this.warnOnce(`mutated ${label}`, `${label} ${mutationWarning}`)
      }
    }
  }

  due(agreed: ReadonlyArray<string>): number {
    let at = Number.POSITIVE_INFINITY
    for (const { state, timed } of this.timedSlots) at = Math.min(at, timed.dueOf(state, agreed))
    return at
  }

  /** With several services, wakes only those that are due, and returns their IDs. */
  wake(now: number, agreed: ReadonlyArray<string>): ReadonlyArray<string> | undefined {
    const isAlone = isSingle(this.services)
    const woken = this.timedSlots.filter(({ state, timed }) => isAlone || timed.dueOf(state, agreed) <= now)
    for (const slot of woken) slot.set(slot.timed.change(slot.state, now, agreed))
    const ids = woken.map(({ id }) => id)
    if (ids.some(isChecked)) this.trace.activity++
    return isAlone ? undefined : ids
  }

  /** Captures the current state. The stream encodes it lazily, and yields to other fibers after each chunk. */
  snapshot(meter?: WorkMeter): Stream.Stream<Uint8Array> {
    const { snapshots } = this
    const states = this.capture()
    const encode = (conversion: Conversion) => {
      const chunks = snapshots.encode(states, conversion)
      return Stream.tap(
        Stream.fromIterable(meter?.steps(() => chunks) ?? chunks, { chunkSize: 1 }),
        () => Effect.yieldNow
      )
    }
    return this.rules.rule === "legacy"
      ? Stream.unwrap(Effect.map(LegacySnapshots.conversionOf(snapshots, states), encode))
      : encode(this.conversion)
  }

  keep(): StateMachine.KeptState {
    const kept = this.snapshots.keep(this.capture(), this.rules.rule, this.agreed)
    // Under the legacy rule, a restart can change a healthy member's state.
    return this.trace.observe(kept, this.rules.rule === "legacy" ? undefined : kept.services)
  }

  /** See `TypedMachine`. */
  replace<E>(chunks: Stream.Stream<Uint8Array, E>): Effect.Effect<void, E> {
    const restoring = Effect.provideService(this.restore(chunks), SnapshotCapabilities, () => this.agreed)
    return Effect.flatMap(restoring, () => this.agree(this.agreed))
  }

  restore<E>(chunks: Stream.Stream<Uint8Array, E>): Effect.Effect<void, E> {
    const { snapshots, trace } = this
    const decode: StateCodec<States>["decode"] = function*(source, conversion) {
      const states = yield* snapshots.decode(source, conversion)
      trace.onDecoded(source.migrated)
      return states
    }
    const restoring = restoreFrom(this.id, { ...snapshots, decode }, chunks, this.conversion)
    return Effect.map(this.reportInvalidRows(restoring), (states) => {
      this.load(states)
      this.restoredRevision = this.revision
    })
  }

  /** Returns to the state of a new node, because a disaster recovery may have dropped all commands so far. */
  reset(): void {
    this.load(initialStates(this.services))
    this.rules = this.rulesFor("legacy", this.agreed)
    this.restoredRevision = undefined
  }

  /** Selects how new states are checked, from the capabilities that the cluster has enabled; see `stateRule.ts`. */
  agree(agreed: ReadonlyArray<string>): Effect.Effect<void> {
    const rule = ruleFor(agreed)
    const isRestored = this.restoredRevision === this.revision
    this.agreed = agreed
    this.rules = this.rulesFor(this.rules.rule, agreed)
    this.restoredRevision = undefined
    this.dateConversion?.agree(agreed)
    if (rule === this.rules.rule && !isRestored) return Effect.void
    const { id, services, snapshots } = this
    const stabilize = (states: States) => stabilizeStored(states, services)
    const upgraded = rule === "normalized" && !isRestored
      ? LegacySnapshots.upgrade({ id, snapshots, stabilize }, this.capture())
      : Effect.succeed(this.capture())
    return Effect.map(upgraded, (states) => {
      this.load(states)
      this.rules = this.rulesFor(rule, agreed)
      this.deriveInitialStates()
    })
  }

  /** Applies the rule to the initial states that a snapshot omits. Every member computes the same values. */
  private deriveInitialStates(): void {
    for (const slot of this.slots) {
      if (isOwner(slot.service, this.services) || !isInitial(slot)) continue
      const state = this.rules.rule === "normalized" ? normalizeInitial(slot.service) : slot.service.initial
      // The snapshots of a single service store its normalized state.
      slot.load(state, !isSingle(this.services))
    }
  }

  /** See `TypedMachine`. */
  dateObstacle(isEarly: boolean): string | undefined {
    const { dateConversion } = this
    return isEarly ? dateConversion?.findEarlyData() : dateConversion?.failure
  }

  /** Increases whenever the state of any service changes. */
  private get revision(): number {
    return this.slots.reduce((sum, { revision }) => sum + revision, 0)
  }

  private capture(): States {
    return this.slots.map((slot) => slot.capture())
  }

  private load(states: States): void {
    states.forEach(({ isDerived, state }, index) => this.slots[index]?.load(state, isDerived))
  }

  nameOf(work: unknown): string | undefined {
    if (work instanceof RerunBatch) return this.nameOf(work.newest)
    const tag = isQueryRequest(work) ? work.tag : isCommand(work) ? this.codecs.tagOf(work.payload) : undefined
    return tag === undefined ? undefined : this.label(tag)
  }

  private routeOf(tag: string): Route {
    const found = this.routes.get(tag)
    if (found === undefined) throw new Error(`the service has no handler for ${tag}`)
    return found
  }

  private applyOne(commands: PackedCommands, offset: number, textOf: (offset: number) => string): unknown {
    const position = { term: commands.termOf(offset), index: commands.indexOf(offset) }
    const { codecs, rules } = this
    let name = "a command"
    let route: Route | undefined
    try {
      const command = codecs.readCommand(commands.bytes, commands.startOf(offset), commands.endOf(offset))
        ?? codecs.decodeCommand(textOf(offset), rules.rule !== "legacy")
      name = command[0]
      this.track(name, position.index)
      route = this.routeOf(name)
      const outcome = rules.outcomeOf(this.run(route, command[1], position, commands.nowOf(offset)))
      return this.store(outcome, route, position.index)
    } catch (defect) {
      return this.replyTo(defect, name, position.index, () => textOf(offset))
    } finally {
      if (route?.isChecked !== false) this.trace.activity++
    }
  }

  /** Records a command for the rollout of its handler, and for the replay check. */
  private track(name: string, index: Index): void {
    const lastFallback = this.options.trackRollouts?.(name, index)
    if (lastFallback !== undefined) this.onRolledOut?.(lastFallback)
    if (this.trace.edited.size > 0) this.trace.onCommand(this.label(name), index)
  }

  /** Keeps the state that a handler has returned, and returns the reply. */
  private store(outcome: unknown, route: Route, index: Index): unknown {
    const { label, slot } = route
    if (!HandlerResult.isPair(outcome)) return new ExpectedError({ error: HandlerResult.errorOf(label, outcome) })
    const reply = HandlerResult.replyOf(outcome)
    if (this.rules.needsCheck(slot.state, outcome[0])) slot.load(this.accept(outcome[0], route, index), false)
    return reply
  }

  /** Exhaustion depends on the machine, so it stops the node instead of failing the command. */
  private replyTo(defect: unknown, name: string, index: Index, text: () => string): unknown {
    if (isExhaustion(defect)) {
      const message = `${this.label(name)} in entry ${index} ran out of stack or memory: ${messageOf(defect)}`
      throw new Error(message, { cause: defect })
    }
    const detail = whyUnsupported(defect)
    if (detail === undefined) return new StateMachine.CommandFailed({ command: this.label(name), defect })
    return new StateMachine.CommandUnsupported({ detail: `${serviceIn(text()) ?? this.id}: ${detail}` })
  }

  /** Returns the state to keep. Throws if the new state is rejected. */
  private accept(after: unknown, route: Route, index: Index): unknown {
    const { label, slot: { service, state } } = route
    const { findings, rule } = this.rules
    findings.invalid = findings.lostField = findings.copies = undefined
    findings.isStrict = this.isStrict
    let accepted: unknown
    try {
      accepted = service.described.codecs.rules[rule](state, after, findings)
    } catch (error) {
      if (!Rejection.is(error)) throw error
      const message = `${label} returned a state that cannot be stored in a snapshot: ${error.message}`
      throw new TypeError(message, { cause: error })
    }
    if (findings.lostField !== undefined) {
      this.warnOnce(
        `lost ${label}`,
        `${label} dropped a field in entry ${index}: a snapshot ${findings.lostField}`
      )
    }
    this.warnAboutCopies(route)
    if (findings.invalid === undefined) return accepted
    const reason = `the state that ${label} returned in entry ${index} fails a check: ${findings.invalid}`
    if (this.isStrict) throw new TypeError(reason)
    this.warnOnce(`invalid ${label}`, `${reason}. The state is kept anyway`)
    return accepted
  }

  /** Warns once for each field of a service, whichever command copies it. */
  private warnAboutCopies(route: Route): void {
    const { copies } = this.rules.findings
    if (copies === undefined || !route.isChecked) return
    const { label, slot } = route
    for (const cost of copies.map(WholeCopies.describe)) this.warnOnce(`${slot.id} ${cost}`, `${label} ${cost}`)
  }

  private warnOnce(key: string, message: string): void {
    if (!this.logged.has(key)) this.warnings.push(Effect.logWarning(message))
    this.logged.add(key)
  }
}

const notRefreshed = (query: string): string =>
  `${query} takes \`now\`, but a watch reruns it only when the state changes, so its result can stay outdated. ` +
  "Pass an option such as `refreshInterval: \"1 second\"` to `Replicated.watch` or `WatchRoute.layer`"

/** The service ID that precedes the name of a logged command. The first service's commands have none. */
const serviceIn = (command: string): string | undefined => /^\["([^"]+)\//.exec(command)?.[1]

/** Returns the message of an `Unsupported` error. Never throws, even if `defect` throws on every access. */
const whyUnsupported = (defect: unknown): string | undefined => {
  try {
    return defect instanceof Unsupported ? defect.message : undefined
  } catch {
    return undefined
  }
}

/** The node asks the cluster to disable the `unwanted` capabilities of normalization. */
export const make = (services: HostedServices, options: Options = {}, unwanted: ReadonlyArray<string> = []) => {
  const machine = new Machine(services, options)
  const isTimed = !isSingle(services) || services.first.due !== undefined
  const applyPacked = (context: Context.Context<never>): ApplyPacked => {
    const isStrict = Context.get(context, RejectInvalidStates)
    const clock = Context.get(context, Clock.Clock)
    return (commands) => machine.apply(commands, isStrict, clock)
  }
  const readEagerly = (query: unknown, applied: Index, now = 0) => {
    try {
      return machine.read(query, applied, now)
    } catch (defect) {
      return Effect.die(defect)
    }
  }
  const service: StateMachine.StateMachine["Service"] = {
    snapshot: Effect.sync(() => machine.snapshot()),
    apply: unpacked(applyPacked),
    timeInFunctions: () => machine.timeInFunctions(),
    restore: (chunks) =>
      withoutParts(chunks, (bytes) => SnapshotCapabilities.use((agreed) => {
        options.beforeRestore?.(agreed())
        machine.dateConversion?.restoring(agreed())
        return machine.restore(bytes)
      }), () => machine.reset()),
    read: (query, applied, now = 0) => Effect.suspend(() => machine.read(query, applied, now)),
    nameOf: (work) => machine.nameOf(work),
    keep: () => machine.keep(),
    abilities: [
      ...abilitiesOf(services),
      ...options.abilities ?? [],
      ...capabilities.map((name) => unwanted.includes(name) ? `-${name}` : name)
    ],
    agree: (agreed) => Effect.suspend(() => machine.agree(agreed)),
    ...(isTimed && {
      due: (agreed) => machine.due(agreed),
      wake: (now, agreed) => machine.wake(now, agreed)
    })
  }
  const typed: Omit<TypedMachine, "deferred" | "readsTime" | "times"> = {
    ...service,
    trace: machine.trace,
    calendar: services.calendar,
    awaitsClusterTime: isTimed ? () => machine.timedSlots.some(({ timed }) => timed.awaitsClusterTime) : undefined,
    deadlines: machine.timedSlots.map(({ timed }) => timed),
    dateObstacle: (isEarly) => machine.dateObstacle(isEarly),
    reportRollout: (index) => machine.onRolledOut?.(index),
    onRolledOut: (listener) => void (machine.onRolledOut = listener),
    keep: () => machine.keep(),
    encode: (meter) => machine.snapshot(meter),
    replace: (chunks) => machine.replace(chunks)
  }
  return { machine: service, applyPacked, readEagerly, typed, slots: machine.slots }
}

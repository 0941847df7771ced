/**
 * Tests your service on a cluster with faults: real nodes, in virtual time.
 *
 * Clients send requests to any node and record the answers. Meanwhile faults happen, chosen by the seed. Then the
 * network is healed and all nodes are started. A run is good if all of this holds:
 *
 * - The recorded answers are linearizable by your model.
 * - No two nodes committed different entries or led in the same term, and no node stopped itself.
 * - After the faults, every node catches up and the service answers within ten election timeouts.
 *
 * The same seed gives the same run, to the last byte.
 *
 * ```ts
 * const report = TestCluster.run({
 *   service: Counter,
 *   layer: Counter.layer,
 *   model: { initial: 0, apply: (total, { amount }) => [total + amount, total + amount] },
 *   action: Effect.map(Random.nextIntBetween(1, 9), (amount) => ({ amount })),
 *   perform: (counter, { amount }) => counter.Add({ amount })
 * }, { seed: 7 })
 * assert.strictEqual(report.verdict, "good", report.why)
 * ```
 *
 * With `scenario` your own program says what happens, instead of a seed.
 *
 * @since 0.1.0
 */
import type * as RaftConfig from "effect-raft/RaftConfig"
import type { NodeLayer, RequestError } from "effect-raft/Replicated"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Random from "effect/Random"
import * as References from "effect/References"
import * as History from "./History.ts"
import type { Release } from "./internal/testCluster/nodeVersions.ts"
import * as RecoveryCheck from "./internal/testCluster/recoveryCheck.ts"
import * as RemoteClients from "./internal/testCluster/remoteClients.ts"
import * as RestoreCheck from "./internal/testCluster/restoreCheck.ts"
import { type Ground, SimulatedCluster, type Traits } from "./internal/testCluster/simulatedCluster.ts"
import * as SimulatedHttp from "./internal/testCluster/simulatedHttp.ts"
import * as Linearizability from "./Linearizability.ts"
import type { Model } from "./Model.ts"
import * as Nemesis from "./Nemesis.ts"
import type { Operation } from "./Operation.ts"
import * as Simulation from "./Simulation.ts"

export type { Release } from "./internal/testCluster/nodeVersions.ts"
export {
  scenario,
  type ScenarioCluster,
  type ScenarioNode,
  type ScenarioOptions
} from "./internal/testCluster/scenario.ts"

/**
 * The service that is tested, and what its clients do.
 *
 * @category models
 * @since 0.1.0
 */
export interface Subject<Self, Service, State, Action, Result> {
  readonly service: Context.Key<Self, Service>
  /** The service's nodes, as they run in production. */
  readonly layer: NodeLayer<Self>
  /**
   * Earlier releases of the nodes, from the earliest on. All nodes begin with the first one. `Nemesis.upgrade` moves
   * them between the releases, and after the faults all get `layer`.
   */
  readonly releases?: ReadonlyArray<Release<Self>>
  /** The correct behaviour of the service. */
  readonly model: Model<State, Action, Result>
  /** Chooses the next request of a client. Random choices come from Effect's `Random`. */
  readonly action: Effect.Effect<Action>
  /** Sends the request. Its result is compared with the result of the model. */
  readonly perform: (service: Service, action: Action) => Effect.Effect<Result, RequestError>
}

/**
 * @category models
 * @since 0.1.0
 */
export interface Options {
  readonly seed: number
  /** The number of nodes. The default is 3. */
  readonly nodes?: number
  /**
   * What some of the members are besides plain voters, by id. The nodes are `n1`, `n2` and so on:
   * `{ n1: { priority: 2 }, n3: { isWitness: true } }`.
   */
  readonly members?: Readonly<Record<string, Traits>>
  /** The number of clients. The default is 3. */
  readonly clients?: number
  /**
   * How many more clients are outside of the cluster (`Replicated.client`). They find a member by themselves, also
   * while nodes die. The default is 0.
   */
  readonly outside?: number
  /** The number of faults, which happen one after the other. The default is 10. */
  readonly faults?: number
  /** The kinds of faults to choose from. The default is `Nemesis.all`. */
  readonly kinds?: ReadonlyArray<Nemesis.Fault>
  /** Limits and timeouts of the nodes, if they differ from the defaults. */
  readonly config?: Partial<RaftConfig.Options>
  /**
   * Gives each node its own storage and transport, instead of those in memory. `Nemesis.damagedDisk` and
   * `Nemesis.lostDisk` leave such disks alone, and the run does not compare the entries on them.
   */
  readonly ground?: (
    id: string,
    arena: Pick<SimulatedCluster<unknown>, "network" | "latency">
  ) => Effect.Effect<Ground>
}

/**
 * The result of a run. `verdict` is one of these:
 *
 * - `good`: the run found no fault.
 * - `not linearizable`: no order of the operations explains the answers. `why` is a picture of them.
 * - `unsafe`: two nodes contradict each other, or a node has stopped itself.
 * - `stuck`: after the faults, the service did not answer in time, or a node did not catch up.
 * - `undecided`: the linearizability checker reached its limit. Use fewer operations on each key.
 *
 * @category models
 * @since 0.1.0
 */
export interface Report<Action, Result> {
  readonly seed: number
  readonly verdict: "good" | "not linearizable" | "unsafe" | "stuck" | "undecided"
  readonly why: string
  readonly operations: ReadonlyArray<Operation<Action, Result>>
  /** The number of faults of each kind. */
  readonly faults: Readonly<Record<string, number>>
  /** In milliseconds of virtual time. */
  readonly duration: number
  /** The number of tasks that the simulation ran. */
  readonly steps: number
  readonly trace: ReadonlyArray<string>
  readonly fingerprint: string
}

/** What a run that ended by itself has found. */
interface Outcome<Action, Result> {
  readonly unsafe: string | undefined
  readonly stuck: string | undefined
  readonly operations: ReadonlyArray<Operation<Action, Result>>
  readonly restorations: ReadonlyArray<RestoreCheck.Restoration>
  readonly faults: Readonly<Record<string, number>>
}

const definite = new Set(["NotLeader", "Busy"])

/** Small limits, so that a short run takes snapshots and fills its windows. */
const smallLimits = { requestTimeout: 2000, snapshotEntries: 40, entriesKept: 10, snapshotChunkBytes: 256 } as const

const isGone = Symbol("isGone")

/**
 * A client sends a request to a random node, records the answer, and waits for a while. Returns whether it was
 * answered.
 */
const clientOf = <Self, Service, State, Action, Result>(
  subject: Subject<Self, Service, State, Action, Result>,
  arena: SimulatedCluster<Self>,
  history: History.Recorder<Action, Result>
) => {
  const classify = History.classify<Result, unknown, Result>({
    result: (value) => value,
    didNotHappen: (error) =>
      error === isGone
      || (typeof error === "object" && error !== null && "_tag" in error && definite.has(String(error._tag)))
  })
  const ask = Effect.fnUntraced(function*(action: Action, outside?: Service) {
    if (outside !== undefined) return yield* subject.perform(outside, action)
    const all = [...arena.nodes.values()]
    const node = all[yield* Random.nextIntBetween(0, Math.max(0, all.length - 1))]
    if (node === undefined) return yield* Effect.fail(isGone)
    return yield* Effect.timeout(subject.perform(Context.get(node.services, subject.service), action), 3000)
  })
  const once = Effect.fnUntraced(function*(name: string, outside?: Service) {
    const action = yield* subject.action
    const exit = yield* Effect.exit(history.record(name, action, ask(action, outside), classify))
    yield* Effect.sleep(yield* Random.nextIntBetween(1, outside === undefined ? 60 : 200))
    return Exit.isSuccess(exit)
  })
  return once
}

/** The ids of the nodes. Throws if `members` describes another one. */
const founders = ({ members = {}, nodes = 3 }: Options): ReadonlyArray<string> => {
  const ids = Array.from({ length: nodes }, (_, place) => `n${place + 1}`)
  const unknown = Object.keys(members).find((id) => !ids.includes(id))
  if (unknown !== undefined) throw new Error(`there is no node ${unknown}: the nodes are ${ids.join(", ")}`)
  return ids
}

const drive = <Self, Service, State, Action, Result>(
  subject: Subject<Self, Service, State, Action, Result>,
  options: Options,
  ids: ReadonlyArray<string>,
  { meanwhile = [], operators = 0, pages = 0 }: Omit<PageOptions, keyof Options> = {}
) =>
  Effect.gen(function*() {
    const { clients = 3, config = {}, faults = 10, ground, kinds = Nemesis.all, outside = 0 } = options
    const limits = { ...smallLimits, ...config }
    const arena = new SimulatedCluster({
      releases: [...subject.releases ?? [], { layer: subject.layer }],
      key: subject.service,
      ids,
      traits: options.members ?? {},
      config: limits,
      ground
    }, options.seed)
    const history = yield* History.make<Action, Result>()
    arena.placeInHistory = () => Effect.runSync(history.events).length - 0.5
    const once = clientOf(subject, arena, history)
    const counts: Record<string, number> = {}
    const found: { fault?: string } = {}

    const strike = (kinds: ReadonlyArray<Nemesis.Fault>) =>
      Effect.map(Nemesis.strike(kinds, arena), (name = "nothing") => void (counts[name] = (counts[name] ?? 0) + 1))

    yield* Effect.forEach(ids, arena.start)
    const watch = Effect.forever(Effect.andThen(
      Effect.sleep(10),
      Effect.map(arena.inspect(), (fault) => {
        if (fault !== undefined) found.fault ??= fault
      })
    ))
    const watching = yield* Effect.forkChild(watch)
    const names = Array.from({ length: clients }, (_, place) => `client ${place + 1}`)
    const working = yield* Effect.forEach(names, (name) => Effect.forkChild(Effect.forever(once(name))))
    if (pages > 0) yield* arena.web.open
    const strangers = yield* RemoteClients.start(arena, subject.service, { tcp: outside, http: pages, operators }, once)
    const others = yield* Nemesis.selection(meanwhile)
    const storm = Effect.andThen(Effect.flatMap(Random.nextIntBetween(1, 500), Effect.sleep), strike(others))
    const storming = yield* Effect.forkChild(others.length === 0 ? Effect.void : Effect.forever(storm))
    const selected = yield* Nemesis.selection(kinds)
    for (let count = 0; count < faults && found.fault === undefined; count++) {
      yield* Effect.sleep(yield* Random.nextIntBetween(50, 800))
      yield* strike(selected)
    }
    yield* Effect.sleep(500)
    yield* Fiber.interrupt(storming)
    yield* Fiber.interruptAll(working)
    yield* arena.network.heal
    yield* Effect.forEach(arena.ids, arena.start)
    const answers = once("last client")
    const stuck = found.fault === undefined
      ? (yield* RecoveryCheck.recover(arena, answers)) ?? (yield* RecoveryCheck.upgrade(arena, answers))
        ?? (yield* strangers.finish)
      : undefined
    const unsafe = found.fault ?? (yield* arena.inspect())
    yield* Fiber.interrupt(watching)
    const outcome: Outcome<Action, Result> = {
      unsafe,
      stuck,
      operations: yield* history.operations,
      restorations: arena.restorations,
      faults: counts
    }
    return outcome
  }).pipe(Effect.scoped, Effect.provideService(References.MinimumLogLevel, "Debug"))

type Judged = Pick<Report<unknown, unknown>, "verdict" | "why">

const judge = <State, Action, Result>(
  { operations, restorations, stuck, unsafe }: Outcome<Action, Result>,
  model: Model<State, Action, Result>
): Judged => {
  if (unsafe !== undefined) return { verdict: "unsafe", why: unsafe }
  const found = restorations.length === 0
    ? Linearizability.check(operations, model)
    : RestoreCheck.check(operations, model, restorations)
  if (found._tag === "NotLinearizable") return { verdict: "not linearizable", why: found.picture }
  if (stuck !== undefined) return { verdict: "stuck", why: stuck }
  return found._tag === "Undecided"
    ? { verdict: "undecided", why: "the checker gave up" }
    : { verdict: "good", why: "" }
}

type Driven<Action, Result> = Simulation.Run<Outcome<Action, Result>, unknown>

const reportOf = <State, Action, Result>(
  { duration, ending, fingerprint, steps, trace }: Driven<Action, Result>,
  model: Model<State, Action, Result>,
  { seed }: Options
): Report<Action, Result> => {
  const common = { seed, duration, steps, trace, fingerprint }
  if (ending._tag === "Done" && Exit.isSuccess(ending.exit)) {
    const { faults, operations } = ending.exit.value
    return { ...common, ...judge(ending.exit.value, model), operations, faults }
  }
  const why = ending._tag === "Done" ? String(ending.exit) : `the run ended: ${ending._tag}`
  return { ...common, verdict: "stuck", why, operations: [], faults: {} }
}

const limitsOf = ({ seed }: Options) => ({ seed, maxSteps: 20_000_000 })

/**
 * Runs the cluster once.
 *
 * @category running
 * @since 0.1.0
 */
export const run = <Self, Service, State, Action, Result>(
  subject: Subject<Self, Service, State, Action, Result>,
  options: Options
): Report<Action, Result> =>
  reportOf(Simulation.run(drive(subject, options, founders(options)), limitsOf(options)), subject.model, options)

/**
 * @category models
 * @since 0.1.0
 */
export interface PageOptions extends Options {
  /** How many clients use HTTP (`Replicated.clientHttp`), by way of proxies. The default is 2. */
  readonly pages?: number
  /** How many operators change the descriptions of members over the network (`Operator`). The default is 1. */
  readonly operators?: number
  /** Kinds of faults that happen at the same time as the others. The default is `Nemesis.allOutside`. */
  readonly meanwhile?: ReadonlyArray<Nemesis.Fault>
}

/**
 * Runs the cluster once, also with clients over HTTP. While it runs, the global `fetch` leads to the nodes.
 *
 * @category running
 * @since 0.1.0
 */
export const runPromise = async <Self, Service, State, Action, Result>(
  subject: Subject<Self, Service, State, Action, Result>,
  { meanwhile = Nemesis.allOutside, operators = 1, pages = 2, ...options }: PageOptions
): Promise<Report<Action, Result>> => {
  const ran = await SimulatedHttp.during(() =>
    Simulation.runPromise(
      drive(subject, options, founders(options), { meanwhile, operators, pages }),
      limitsOf(options)
    )
  )
  return reportOf(ran, subject.model, options)
}

/**
 * Runs up to `count` seeds, beginning with `options.seed`, and stops at the first run that is not good. Returns the
 * last report.
 *
 * @category running
 * @since 0.1.0
 */
export const search = <Self, Service, State, Action, Result>(
  subject: Subject<Self, Service, State, Action, Result>,
  options: Options & { readonly count: number }
): Report<Action, Result> => {
  let report = run(subject, options)
  for (let tried = 1; tried < options.count && report.verdict === "good"; tried++) {
    report = run(subject, { ...options, seed: options.seed + tried })
  }
  return report
}

/**
 * Looks for fewer clients and fewer faults with which the same seed still gives the same verdict. Returns the smallest
 * options found, with their report.
 *
 * @category running
 * @since 0.1.0
 */
export const shrink = <Self, Service, State, Action, Result>(
  subject: Subject<Self, Service, State, Action, Result>,
  options: Options
): { readonly options: Options; readonly report: Report<Action, Result> } => {
  let smallest = { options, report: run(subject, options) }
  const { verdict } = smallest.report
  const attempt = (change: Partial<Options>): boolean => {
    const smaller = { ...smallest.options, ...change }
    const report = run(subject, smaller)
    if (report.verdict !== verdict) return false
    smallest = { options: smaller, report }
    return true
  }
  const kinds = smallest.options.kinds ?? Nemesis.all
  for (const kind of kinds) attempt({ kinds: (smallest.options.kinds ?? kinds).filter((each) => each !== kind) })
  for (let clients = (options.clients ?? 3) - 1; clients >= 1; clients--) attempt({ clients })
  for (let outside = (options.outside ?? 0) - 1; outside >= 0; outside--) attempt({ outside })
  for (let faults = (smallest.options.faults ?? 10) - 1; faults >= 0 && attempt({ faults });) faults--
  return smallest
}

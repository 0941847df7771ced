/** A cluster that the caller's own program steers, in a simulation. `TestCluster` exports it. */
import type * as MemoryNetwork from "effect-raft/MemoryNetwork"
import type * as Raft from "effect-raft/Raft"
import type * as RaftConfig from "effect-raft/RaftConfig"
import type { Storage } from "effect-raft/Storage"
import type { Transport } from "effect-raft/Transport"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import * as Simulation from "../../Simulation.ts"
import { SimulatedCluster, type Traits } from "./simulatedCluster.ts"

/**
 * A node of a `scenario`. Its functions are effects that find the node when they run.
 *
 * @category models
 * @since 0.1.0
 */
export interface ScenarioNode<Services> {
  /** Runs a program with the services of the node. Dies if the node ends in the meantime. */
  readonly run: <A, E, R>(program: Effect.Effect<A, E, R>) => Effect.Effect<A, E, Exclude<R, Services | Raft.Raft>>
  /** Stops the node in good order, and returns its name. */
  readonly stop: Effect.Effect<string>
  /** Ends the node at once, as `kill -9` does, and returns its name. */
  readonly kill: Effect.Effect<string>
  /** Cuts the node off from the others until `heal`, and returns its name. */
  readonly isolate: Effect.Effect<string>
  /** Stops the node's process until `resume`, and returns its name. */
  readonly pause: Effect.Effect<string>
}

/**
 * The cluster of a `scenario`. The nodes are `n1`, `n2` and so on.
 *
 * @category models
 * @since 0.1.0
 */
export interface ScenarioCluster<Services> {
  /** The node that leads when the effect runs. The effects wait for one. */
  readonly leader: ScenarioNode<Services>
  readonly node: (id: string) => ScenarioNode<Services>
  /** Starts a node again on its disk. */
  readonly start: (id: string) => Effect.Effect<void>
  readonly resume: (id: string) => Effect.Effect<void>
  /** Ends every `isolate`, and what else was done to the connections of `network`. */
  readonly heal: Effect.Effect<void>
  /** For slow, lost and doubled messages, and for clients outside of the cluster. */
  readonly network: MemoryNetwork.MemoryNetwork["Service"]
}

/**
 * @category models
 * @since 0.1.0
 */
export interface ScenarioOptions {
  /** The number of nodes. The default is 3. */
  readonly nodes?: number
  /** What some of the members are besides plain voters, by id. */
  readonly members?: Readonly<Record<string, Traits>>
  /** Another seed gives another order of what happens at the same time. The default is 1. */
  readonly seed?: number
  /**
   * Limits and timeouts of the nodes. By default an election takes 2.5 to 5 seconds and not one half, so that an hour
   * needs few heartbeats.
   */
  readonly config?: Partial<RaftConfig.Options>
}

/** Few heartbeats, so that an hour of virtual time takes little real time. */
const unhurried = { electionTimeout: 2500, heartbeatInterval: 1200 }

/** Enough for some days of virtual time. */
const maxSteps = 50_000_000

/** How long a scenario waits for a leader, in milliseconds. */
const patience = 60_000

/** Makes the functions of a node. `find` returns its name. */
const nodeOf = <Services>(
  arena: SimulatedCluster<Services>,
  away: Set<string>,
  find: Effect.Effect<string>
): ScenarioNode<Services> => {
  const leaving = (act: (id: string) => Effect.Effect<void>) =>
    Effect.tap(find, (id) => Effect.andThen(Effect.sync(() => void away.add(id)), act(id)))
  const ending = (act: (id: string) => Effect.Effect<void>) => Effect.tap(find, act)
  return {
    run: (program) =>
      Effect.flatMap(find, (id) => {
        const services = arena.nodes.get(id)?.services
        if (services === undefined) return Effect.die(new Error(`${id} does not run`))
        return untilEnd(Effect.provideContext(program, services), arena.ended(id), `${id} has ended while it was asked`)
      }),
    stop: ending(arena.stop),
    kill: ending(arena.kill),
    isolate: leaving(arena.network.isolate),
    pause: leaving((id) => arena.pause(id))
  }
}

/**
 * Runs a program as long as a process lives, and dies with this sentence if the process ends first. Then it leaves the
 * program to itself, because a part that cannot be interrupted may wait for the process.
 */
const untilEnd = <A, E, R>(program: Effect.Effect<A, E, R>, ended: Effect.Effect<unknown>, sentence: string) =>
  Effect.flatMap(Effect.forkDetach(program, { startImmediately: true }), (fiber) => {
    const interrupted = Effect.andThen(
      Effect.sync(() => fiber.interruptUnsafe()),
      Effect.interruptible(Fiber.await(fiber))
    )
    return Effect.raceFirst(Fiber.join(fiber), Effect.andThen(ended, Effect.die(new Error(sentence)))).pipe(
      Effect.onExit(() => Effect.raceFirst(interrupted, Effect.interruptible(ended)))
    )
  })

/** How long the layer of a node may take, in milliseconds. */
const longestStart = 3_600_000

/** Waits until the layer of a node is built. */
const built = Effect.fnUntraced(function*<Services>(arena: SimulatedCluster<Services>, id: string) {
  const isBuilt = Effect.gen(function*() {
    for (let waited = 0; waited < longestStart; waited += 1 + (waited >> 3)) {
      if (arena.nodes.has(id)) return
      yield* Effect.sleep(1 + (waited >> 3))
    }
    return yield* Effect.die(
      new Error(`${id} did not start within an hour. Its layer waits for something that never comes`)
    )
  })
  const failed = Effect.flatMap(
    arena.ended(id),
    (exit) => Effect.die(new Error(`${id} did not start: ${String(exit)}`))
  )
  yield* Effect.raceFirst(isBuilt, failed)
})

const clusterOf = <Services>(
  arena: SimulatedCluster<Services>,
  simulation: Simulation.Simulation["Service"]
): ScenarioCluster<Services> => {
  /** Nodes that cannot lead, although they may believe it. */
  const away = new Set<string>()
  const leader = Effect.gen(function*() {
    for (let waited = 0; waited < patience; waited += 10) {
      const found = yield* arena.leaderAmong((id) => !away.has(id))
      if (found !== undefined) return found.id
      yield* Effect.sleep(10)
    }
    return yield* Effect.die(new Error("the cluster had no leader for a minute"))
  })
  return {
    leader: nodeOf(arena, away, leader),
    node: (id) => nodeOf(arena, away, Effect.succeed(id)),
    start: (id) =>
      Effect.provideService(Effect.andThen(arena.start(id), built(arena, id)), Simulation.Simulation, simulation),
    resume: (id) => Effect.andThen(Effect.sync(() => void away.delete(id)), arena.resume(id)),
    heal: Effect.andThen(Effect.sync(() => away.clear()), arena.network.heal),
    network: arena.network
  }
}

/**
 * Starts three nodes in memory, and runs your program with them in virtual time: an hour takes less than a second, and
 * the same program does the same each time. Use it in any test, also without `it.effect`.
 *
 * `layer` is the layer of your nodes, as in production: `Counter.layer`, or a function that adds what else your
 * processes run.
 *
 * **Example** (The leader stops)
 *
 * ```ts
 * TestCluster.scenario(Counter.layer, (cluster) =>
 *   Effect.gen(function*() {
 *     yield* cluster.leader.run(Counter.use((counter) => counter.Add({ amount: 3 })))
 *     yield* cluster.leader.stop
 *     assert.strictEqual(yield* cluster.leader.run(Counter.use((counter) => counter.Total())), 3)
 *   }))
 * ```
 *
 * **Gotchas**
 *
 * - If the states of the nodes differ in the end, the scenario fails: a handler uses chance, for example.
 * - A program that waits for a real file, a socket or a promise fails, because virtual time does not wait for them.
 *
 * @category testing
 * @since 0.1.0
 */
export const scenario = <Services, LayerError, A, E>(
  layer: (options: Raft.Options) => Layer.Layer<Services | Raft.Raft, LayerError, Storage | Transport>,
  program: (cluster: ScenarioCluster<Services>) => Effect.Effect<A, E, Simulation.Simulation | Scope.Scope>,
  { config, members = {}, nodes = 3, seed = 1 }: ScenarioOptions = {}
): Effect.Effect<A, E> =>
  Effect.suspend(() => {
    const ids = Array.from({ length: nodes }, (_, place) => `n${place + 1}`)
    const all = { ids, traits: members, config: { ...unhurried, ...config }, ground: undefined }
    const arena = new SimulatedCluster<Services>({ releases: [{ layer }], ...all }, seed)
    const started = Effect.gen(function*() {
      // A layer may need a leader, so the nodes do not wait for each other.
      yield* Effect.forEach(ids, arena.start)
      yield* Effect.forEach(ids, (id) => built(arena, id))
      const result = yield* program(clusterOf(arena, yield* Simulation.Simulation))
      yield* expectSameStates(arena)
      return result
    })
    return Effect.flatMap(Simulation.runWatched(started, { seed, maxSteps }), ({ duration, ending }) => {
      if (ending._tag === "Done") return ending.exit
      const paused = ids.filter((id) => arena.host(id)?.isPaused).map((id) => `. ${id} is paused`)
      return Effect.die(new Error(`the scenario did not end: ${whyEndless(ending, duration)}${paused.join("")}`))
    })
  })

/** Members compare their states at least once a second, if there are new entries. */
const comparison = 2000

/** Dies if members have found that their states differ. */
const expectSameStates = Effect.fnUntraced(function*<Services>({ nodes }: SimulatedCluster<Services>) {
  yield* Effect.sleep(comparison)
  for (const { id, raft } of nodes.values()) {
    const { alarms = [] } = yield* raft.status
    const alarm = alarms.find(({ kind }) => kind === "state")
    if (alarm !== undefined) return yield* Effect.die(new Error(`${id} has an alarm: ${alarm.message}`))
  }
})

const whyEndless = (ending: Simulation.Ending<unknown, unknown>, duration: number): string => {
  if (ending._tag === "Broken") return ending.sentence
  const days = Math.floor(duration / 86_400_000)
  return ending._tag === "StepsExceeded"
    ? `the program still runs after ${days} days, perhaps in a loop that waits for something that never comes`
    : "the program waits for something that never comes, and nothing else runs"
}

/**
 * Runs three nodes and their clients in virtual time, deterministically from one seed.
 *
 * Each node is a simulated process. Killing it stops all its fibers, and its pending writes never reach the disk.
 * Clients see only what `Raft` returns. If a node crashes, its clients get no response and time out.
 */
import * as History from "@effect-raft/testing/History"
import type * as Models from "@effect-raft/testing/Models"
import { Context, Effect, HashMap, Option, Random, References, Schedule, Schema } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { type Running, SimulatedCluster } from "../../../testing/src/internal/testCluster/simulatedCluster.ts"

/** The state machine: a map of named registers. */
export class Registers extends Replicated.Service<Registers>()("test/Registers", {
  state: Schema.HashMap(Schema.String, Schema.String),
  commands: {
    Write: Replicated.command({ payload: { key: Schema.String, value: Schema.String }, success: Schema.Boolean })
  },
  queries: {
    Read: Replicated.query({ payload: { key: Schema.String }, success: Schema.String }),
    All: Replicated.query({ success: Schema.Record(Schema.String, Schema.String) })
  }
}) {
  static readonly layer = Registers.toLayer(HashMap.empty(), {
    Write: (state, { key, value }) => [HashMap.set(state, key, value), true],
    Read: (state, { key }) => Option.getOrElse(HashMap.get(state, key), () => ""),
    All: (state) => Object.fromEntries(HashMap.toEntries(state))
  })
}

type Action = Models.KeyValueAction<string>
type Result = Models.RegisterResult<string>
type Node = Running<Registers>

/** The initial members. */
export const ids = ["n1", "n2", "n3"]

/** Creates a cluster of the initial members. The nodes in `others` start without a membership and wait to be added. */
export const make = Effect.fnUntraced(function*(others: ReadonlyArray<string> = []) {
  const seed = yield* Random.nextIntBetween(0, 0x7fff_ffff)
  const randomUpTo = (max: number) => Effect.map(Random.nextIntBetween(0, 100), (percent) => (percent / 100) * max)
  const noise = {
    loss: yield* randomUpTo(0.1),
    duplication: yield* randomUpTo(0.1),
    reorder: yield* randomUpTo(0.2),
    delay: [0, yield* Random.nextIntBetween(0, 15)] as const
  }
  const slowest = yield* Random.nextIntBetween(0, 10)
  // Small limits, so that nodes take snapshots often and send them in several chunks.
  const config = {
    requestTimeout: 2000,
    snapshotEntries: yield* Random.nextIntBetween(5, 100),
    entriesKept: yield* Random.nextIntBetween(1, 30),
    snapshotChunkBytes: yield* Random.nextIntBetween(50, 500),
    maxChunksInFlight: yield* Random.nextIntBetween(1, 4)
  }
  const arena = new SimulatedCluster({
    releases: [{ layer: Registers.layer }],
    ids,
    traits: {},
    config,
    ground: undefined
  }, seed)
  arena.ids = [...ids, ...others]
  for (const id of arena.ids) arena.latency.set(id, slowest)
  yield* arena.network.change(noise)
  yield* Effect.forEach(arena.ids, arena.start)
  const history = yield* History.make<Action, Result>()

  /** Waits for the leader of the newest term. */
  const leader: Effect.Effect<Node> = Effect.gen(function*() {
    for (let iteration = 0; iteration < 2000; iteration++) {
      const found = yield* arena.leader
      if (found !== undefined) return found
      yield* Effect.sleep(20)
    }
    return yield* Effect.die(new Error("no leader in 40 seconds"))
  })
  yield* leader
  return { arena, history, kept: new Map<string, string>(), leader }
})

export type Cluster = Effect.Success<ReturnType<typeof make>>

/** Sends a request to a random node, like a client that has no leader hint, with a timeout. */
const send = Effect.fnUntraced(
  function*<A, E>(cluster: Cluster, request: (registers: Registers["Service"]) => Effect.Effect<A, E>) {
    const all = [...cluster.arena.nodes.values()]
    const chosen = all[yield* Random.nextIntBetween(0, Math.max(0, all.length - 1))]
    if (chosen === undefined) return yield* Effect.fail("NotSent" as const)
    return yield* Effect.timeout(request(Context.get(chosen.services, Registers)), 3000)
  }
)

const classify = History.classify<string | boolean, unknown, Result>({
  result: (value) => value,
  didNotHappen: (error) => {
    if (error === "NotSent") return true
    return typeof error === "object" && error !== null && "_tag" in error
      && (error._tag === "NotLeader" || error._tag === "Busy")
  }
})

/** Writes each of this client's own keys once, and also writes and reads keys shared by all clients. */
export const client = Effect.fnUntraced(function*(cluster: Cluster, name: string) {
  const write = (key: string, value: string) => send(cluster, (registers) => registers.Write({ key, value }))
  const read = Effect.fnUntraced(function*(key: string) {
    const consistency = (yield* Random.nextIntBetween(0, 2)) === 0 ? "lease" : "linearizable"
    return yield* send(cluster, (registers) => registers.Read({ key }, { consistency }))
  })
  for (let iteration = 0;; iteration++) {
    const own = `own-${name}-${iteration}`
    if (Option.isSome(yield* Effect.option(write(own, `${iteration}`)))) cluster.kept.set(own, `${iteration}`)
    const key = `shared-${iteration % 3}`
    const value = `${name}-${iteration}`
    yield* Effect.ignore(cluster.history.record(name, { _tag: "Write", key, value }, write(key, value), classify))
    const readKey = `shared-${(iteration + 1) % 3}`
    yield* Effect.ignore(cluster.history.record(name, { _tag: "Read", key: readKey }, read(readKey), classify))
    yield* Effect.sleep(yield* Random.nextIntBetween(0, 30))
  }
})

/** Waits until `count` more writes are acknowledged. */
export const progress = Effect.fnUntraced(function*({ kept }: Cluster, count: number) {
  const goal = kept.size + count
  for (let iteration = 0; kept.size < goal; iteration++) {
    if (iteration > 6000) return yield* Effect.die(new Error("no progress in a minute"))
    yield* Effect.sleep(10)
  }
})

/** Returns the acknowledged writes that a linearizable read does not find. */
export const missing = Effect.fnUntraced(function*(cluster: Cluster) {
  const all = yield* send(cluster, (registers) => registers.All()).pipe(
    Effect.retry({ schedule: Schedule.spaced(20), times: 1000 })
  )
  return [...cluster.kept].filter(([key, value]) => all[key] !== value)
})

/**
 * Runs clients during `faults`, then kills and restarts all nodes. Returns the acknowledged writes that are missing
 * before and after the restart, and any inconsistency between the nodes.
 */
export const run = Effect.fnUntraced(function*<E, R>(cluster: Cluster, faults: Effect.Effect<void, E, R>) {
  const { arena, history, kept, leader } = cluster
  const clients = yield* Effect.forEach(["a", "b", "c"], (name) => Effect.forkChild(client(cluster, name)))
  yield* faults
  yield* progress(cluster, 3)
  yield* Effect.forEach(clients, (fiber) => Effect.sync(() => fiber.interruptUnsafe()))
  const before = yield* missing(cluster)
  yield* Effect.forEach(arena.ids, arena.kill)
  yield* Effect.forEach(arena.ids, arena.start)
  yield* leader
  const after = yield* missing(cluster)
  return { before, after, fault: yield* arena.inspect(), kept: kept.size, operations: yield* history.operations }
}, Effect.provideService(References.MinimumLogLevel, "Debug"))

/** Kills the leader ten times and starts it again. */
export const scenario = Effect.gen(function*() {
  const cluster = yield* make()
  const faults = Effect.gen(function*() {
    for (let round = 0; round < 10; round++) {
      yield* progress(cluster, 3)
      const { id } = yield* cluster.leader
      yield* cluster.arena.kill(id)
      yield* progress(cluster, 1)
      yield* cluster.arena.start(id)
    }
  })
  return yield* run(cluster, faults)
})

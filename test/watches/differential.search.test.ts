/** After each random command, every watch must hold what a fresh query returns. */
import { RaftNode } from "@effect-raft/node"
import { TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Cause, type Context, Effect, Fiber, Layer, Random, Schedule, Stream } from "effect"
import { MemoryStorage, Raft, Replicated } from "effect-raft"
import { Storage } from "effect-raft/Storage"
import * as Backup from "../../packages/testing/src/internal/testCluster/backup.ts"
import * as Seeds from "../fixtures/Seeds.ts"
import { layer, readNames, Store, writeNames } from "./Store.ts"

const ids = ["n1", "n2", "n3"]
const config = { electionTimeout: 2500, heartbeatInterval: 500, entriesKept: 1 }

const below = (limit: number) => Random.nextIntBetween(0, limit - 1)

const oneOf = <A>(all: ReadonlyArray<A>) => Effect.orDie(Random.choice(all))

const others = ["Row", "Throwing", "Leaking", "Nested", "Selected"] as const

const queries = Effect.gen(function*() {
  const all = []
  for (const first of readNames) {
    const rest = yield* Effect.replicateEffect(oneOf(readNames), 2)
    for (const steps of [[first], [first, ...rest]]) all.push({ tag: "Run", n: yield* below(4), steps } as const)
  }
  return [...all, ...others.flatMap((tag) => [0, 1].map((n) => ({ tag, n, steps: [] })))]
})

type Query = Effect.Success<typeof queries>[number]

const textOf = (cause: Cause.Cause<unknown>) => Cause.hasDies(cause) ? "defect" : JSON.stringify(Cause.squash(cause))

/** Keeps the latest result of a query. A failed watch starts again, but a stale one stays stale. */
class Watcher {
  latest = ""
  readonly query: Query
  #fiber: Fiber.Fiber<unknown> | undefined

  constructor(query: Query) {
    this.query = query
  }

  restart(services: Context.Context<Store>) {
    return Effect.gen({ self: this }, function*() {
      if (this.#fiber !== undefined) yield* Fiber.interrupt(this.#fiber)
      const { tag, ...payload } = this.query
      const pause = yield* below(3)
      const options = (yield* below(8)) === 0 ? { maxAge: 60_000 } : {}
      const results: Stream.Stream<unknown, unknown, Store> = Replicated.watch(Store, tag, payload, options)
      const keep = (text: string) => Effect.andThen(Effect.sync(() => this.latest = text), Effect.sleep(pause))
      this.#fiber = yield* Stream.runForEach(results, (value) => keep(JSON.stringify(value))).pipe(
        Effect.catchCause((cause) => keep(textOf(cause))),
        Effect.repeat(Schedule.spaced(400)),
        Effect.provideContext(services),
        Effect.forkChild
      )
    })
  }

  check(store: Store["Service"], event: string) {
    const { tag, ...payload } = this.query
    const fresh: Effect.Effect<unknown, unknown> = store[tag](payload, { consistency: "stale" })
    return fresh.pipe(
      Effect.matchCause({ onSuccess: (value) => JSON.stringify(value), onFailure: textOf }),
      Effect.map((expected) =>
        assert.strictEqual(this.latest, expected, `${JSON.stringify(this.query)} after ${event}`)
      )
    )
  }
}

const write = Effect.gen(function*() {
  const name = yield* oneOf([...writeNames, "set", "set", "set", "set", "set", "remove", "remove"] as const)
  const command = { name, a: yield* below(5), b: yield* below(12) }
  yield* Store.use((store) => store.Write(command))
  return JSON.stringify(command)
})

/** Backs up `n1`. Returns a function that replaces all disks with those of a new cluster. */
const backUp = (disks: Map<string, MemoryStorage.MemoryDisk>) => {
  const disk = disks.get("n1") ?? assert.fail("n1 has no disk")
  const backup = Backup.read(disk) ?? assert.fail("n1 has no snapshot")
  const { cluster } = disk.identity ?? assert.fail("n1 has no identity")
  return (number: number) => {
    for (const id of ids) disks.set(id, Backup.restore(backup, cluster, number, ids, id))
  }
}

it.effect.each(Seeds.several(6, 40, 1))("no watch is stale, with the seed %d", (seed) => {
  let isMigrated = false
  const disks = new Map<string, MemoryStorage.MemoryDisk>()
  const node = ({ id }: Raft.Options) =>
    RaftNode.serve([layer({ time: seed % 2 === 0 ? "date" : "cluster", isMigrated })]).pipe(
      Layer.provide(Layer.effect(Storage, MemoryStorage.make(disks.getOrInsertComputed(id, MemoryStorage.makeDisk))))
    )
  return TestCluster.scenario(node, (cluster) =>
    Effect.gen(function*() {
      const remote = yield* Layer.build(cluster.client([Store]))
      const onFollower = cluster.node("n2").run
      const watchers = (yield* queries).map((query) => new Watcher(query))
      const local = new Set<Watcher>()
      const restart = Effect.fnUntraced(function*(watcher: Watcher) {
        local.delete(watcher)
        if ((yield* below(4)) > 0) local.add(watcher)
        yield* watcher.restart(local.has(watcher) ? yield* onFollower(Effect.context<Store>()) : remote)
      })
      const check = Effect.fnUntraced(function*(event: string, wait: number) {
        yield* Effect.sleep(wait)
        const store = yield* onFollower(Store)
        for (const watcher of watchers) yield* watcher.check(store, event)
      })
      const run = Effect.fnUntraced(function*(commands: number) {
        for (let left = commands; left > 0; left--) {
          const event = yield* cluster.leader.run(write)
          yield* restart(yield* oneOf(watchers))
          // A lease of five seconds expires between two checks, or during one.
          yield* check(event, event.includes("grant") ? 9000 : 1500)
        }
      })
      const stop = Effect.forEach(ids, (id) => cluster.node(id).stop)
      // A node's own watches end with it. The remote ones keep running.
      const start = Effect.andThen(Effect.forEach(ids, cluster.start), () => Effect.forEach([...local], restart))
      const snapshot = Effect.forEach(ids, (id) => cluster.node(id).run(Raft.Raft.use((raft) => raft.snapshot)))
      const commit = cluster.leader.run(Raft.Raft.use((raft) => Effect.map(raft.status, ({ commit }) => commit)))

      yield* Effect.forEach(watchers, restart)
      yield* run(30)

      yield* cluster.node("n2").isolate
      yield* Effect.replicateEffect(cluster.leader.run(write), 8)
      yield* cluster.leader.run(Raft.Raft.use((raft) => raft.snapshot))
      yield* cluster.heal
      yield* check("a snapshot install", 30_000)
      assert.isAbove((yield* onFollower(Raft.Raft.use((raft) => raft.status))).snapshot, 0)
      yield* run(10)

      yield* Effect.andThen(snapshot, stop)
      isMigrated = true
      yield* start
      yield* check("a migration", 70_000)
      yield* snapshot
      const restore = backUp(disks)
      yield* run(10)

      yield* stop
      restore(1)
      yield* start
      yield* check("a restore", 30_000)
      yield* run(5)

      // The remote client returns only when the restored log has passed the last index that the client has seen.
      const seen = yield* commit
      yield* Effect.andThen(stop, cluster.network.partition([ids]))
      restore(2)
      yield* start
      while ((yield* commit) < seen) yield* cluster.leader.run(write)
      yield* cluster.heal
      yield* check("a restore that reuses indexes", 30_000)
      yield* run(5)
    }).pipe(Effect.scoped, Random.withSeed(seed)), { config, seed, startDate: "2027-01-01" })
})

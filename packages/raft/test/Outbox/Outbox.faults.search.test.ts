/** Tests an outbox's queue under kills, shutdowns, partitions, a lossy network and a receiver that fails. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Array, Effect, Layer, Logger, Random, Schedule, Schema } from "effect"
import { Locks, Outbox, Raft, Replicated } from "effect-raft"
import { ifComplete } from "../../../../test/fixtures/completeRun.ts"

/** `n` numbers the items in the order of their commands. */
const Item = Schema.Struct({ n: Schema.Int, group: Schema.NullOr(Schema.String) })
type Item = typeof Item.Type

const Jobs = Outbox.schema(Item)
const Numbers = Schema.Array(Schema.Int)

class Work extends Replicated.Service<Work>()("test/Work", {
  state: Schema.Struct({ jobs: Jobs, added: Schema.Int, succeeded: Numbers }),
  commands: { Add: Replicated.command({ payload: { items: Schema.Array(Item), delay: Schema.Int } }) },
  queries: {
    Result: Replicated.query({ success: Schema.Struct({ pending: Schema.Int, dead: Schema.Int, succeeded: Numbers }) })
  }
}) {
  static readonly layer = Work.toLayer(
    { jobs: Outbox.empty(Jobs), added: 0, succeeded: [] },
    {
      // The test repeats a command whose result it does not know.
      Add: (state, { delay, items }, _, now) => [
        items.filter(({ n }) => n > state.added).reduce((next, item) => {
          const jobs = Outbox.add(next.jobs, item, { group: item.group ?? undefined, at: now + delay })
          return { ...next, jobs, added: item.n }
        }, state),
        undefined
      ],
      Result: ({ jobs, succeeded }) => ({ ...Outbox.counts(jobs), succeeded })
    },
    {
      onOutcome: {
        jobs: (state, { _tag, item }) =>
          _tag === "Success" ? { ...state, succeeded: [...state.succeeded, item.n] } : state
      }
    }
  )
}

type Cluster = TestCluster.ScenarioCluster<Work | Locks.Locks | Raft.Raft>

const ids = ["n1", "n2", "n3"] as const
const groups = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j", null, null] as const
const itemsPerFault = 40
const concurrency = 8
const calm = { delay: [1, 5], loss: 0, duplication: 0 } as const

const pick = <A>(all: Array.NonEmptyReadonlyArray<A>) => Effect.map(Random.shuffle(all), ([first = all[0]]) => first)

const upTo = (millis: number) => Effect.flatMap(Random.nextIntBetween(0, millis), Effect.sleep)

/** Each fault lasts for `outage`. A pause is not among them, because a paused process can send an item late. */
const faults: ReadonlyArray<(cluster: Cluster, id: string, outage: number) => Effect.Effect<unknown, unknown>> = [
  (cluster, id, outage) => Effect.andThen(cluster.node(id).kill, Effect.delay(cluster.start(id), outage)),
  (cluster, id, outage) => Effect.andThen(cluster.node(id).stop, Effect.delay(cluster.start(id), outage)),
  (cluster, id, outage) => Effect.andThen(cluster.node(id).isolate, Effect.delay(cluster.heal, outage)),
  ({ network }, _, outage) =>
    Effect.andThen(
      network.change({ delay: [1, 1500], loss: 0.3, duplication: 0.2 }),
      Effect.delay(network.change(calm), outage)
    ),
  (cluster, _, outage) =>
    Effect.andThen(
      Effect.forEach(ids, (id) => cluster.node(id).kill),
      Effect.delay(Effect.forEach(ids, (id) => cluster.start(id)), outage)
    )
]

/** It refuses some items, and loses its response to others. */
const makeReceiver = () => {
  const seen = { received: Array.empty<Item>(), acknowledged: new Set<number>(), sender: "n1" }
  const receive = Effect.fnUntraced(function*(item: Item, sender: string) {
    seen.sender = sender
    yield* upTo(150)
    if ((yield* Random.next) < 0.1) return yield* Effect.fail("refused")
    seen.received.push(item)
    yield* upTo(150)
    if ((yield* Random.next) < 0.1) return yield* Effect.fail("no response")
    seen.acknowledged.add(item.n)
  })
  return { seen, receive }
}

const search = (seed: number) => {
  const { receive, seen } = makeReceiver()
  const layer = (options: Raft.Options) =>
    Outbox.layer({
      service: Work,
      queue: "jobs",
      concurrency,
      retry: Schedule.spaced(300),
      execute: (item) => receive(item, options.id)
    }).pipe(Layer.provideMerge(Replicated.node([Work.layer, Locks.layer], options)))

  const script = Effect.fnUntraced(function*(cluster: Cluster) {
    const onLeader = <A, E>(effect: Effect.Effect<A, E, Work | Raft.Raft>) =>
      Effect.retry(Effect.suspend(() => cluster.leader.run(effect)), { schedule: Schedule.spaced(500), times: 200 })
    const added = Array.empty<Item>()
    yield* cluster.network.change(calm)
    for (const fault of yield* Random.shuffle(faults)) {
      const chosen = yield* Effect.replicateEffect(pick(groups), itemsPerFault)
      const items = chosen.map((group, at) => ({ n: added.length + at + 1, group }))
      const delay = yield* pick([0, 0, 0, 400])
      yield* onLeader(Work.use((work) => work.Add({ items, delay })))
      added.push(...items)
      // After an outage, the next fault waits until a worker has taken over, so that it interrupts runs.
      const before = seen.received.length
      for (let waits = 0; waits < 1200 && seen.received.length === before; waits++) yield* Effect.sleep(50)
      yield* upTo(400)
      const leader = yield* onLeader(Raft.Raft.use((raft) => raft.status))
      const victim = yield* pick([seen.sender, seen.sender, seen.sender, leader.id, yield* pick(ids)])
      yield* fault(cluster, victim, yield* pick([500, 4000, 9000, 16_000, 30_000]))
    }
    const { dead, pending, succeeded } = yield* Effect.repeat(onLeader(Work.use((work) => work.Result())), {
      until: ({ pending }) => pending === 0,
      schedule: Schedule.spaced(1000),
      times: 300
    })

    const all = added.map(({ n }) => n)
    assert.deepStrictEqual({ dead, pending }, { dead: 0, pending: 0 }, `seed ${seed}`)
    assert.sameMembers([...seen.acknowledged], all, `seed ${seed}: the acknowledged items`)
    assert.deepStrictEqual(succeeded.toSorted((one, other) => one - other), all, `seed ${seed}: the successes`)
    for (const group of groups.filter((group) => group !== null)) {
      const numbersIn = (items: ReadonlyArray<Item>) => items.filter((item) => item.group === group).map(({ n }) => n)
      const order = numbersIn(added)
      assert.deepStrictEqual(Array.dedupeAdjacent(numbersIn(seen.received)), order, `seed ${seed}: group ${group}`)
      assert.deepStrictEqual(succeeded.filter((n) => order.includes(n)), order, `seed ${seed}: outcomes of ${group}`)
    }
  })
  // Restarted nodes load the queue from a snapshot. With a short timeout, a worker loses replies but keeps its lock.
  const config = { snapshotEntries: 100, ...seed % 2 === 0 && { requestTimeout: 400 } }
  return TestCluster.scenario(layer, script, { seed, config })
}

it.effect.each([...ifComplete(1), 2, ...ifComplete(...Array.range(3, 60))])(
  "no item is lost, each success is recorded once, and each group keeps its order, run %i",
  (run) => Effect.provide(search(1000 * Number(process.env["SEED"] ?? 0) + run), Logger.layer([]))
)

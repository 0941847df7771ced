/** Takes a `Table` through the life of a cluster of `RaftNode`s, in virtual time. */
import { RaftNode } from "@effect-raft/node"
import { TestCluster } from "@effect-raft/testing"
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Layer, Stream } from "effect"
import { MemoryNetwork, Raft, Replicated } from "effect-raft"
import * as Logs from "../fixtures/Logs.ts"
import { first, Tickets, withEditedIndex, withHashMap, withNewIndex } from "./Tickets.ts"

type Release = Replicated.NodeLayer<"Tickets">

interface Cluster extends TestCluster.ScenarioCluster<"Tickets"> {
  readonly deploy: (id: string, release: Release, end?: "stop" | "kill") => Effect.Effect<void>
  readonly logs: ReadonlyArray<string>
}

const ids = ["n1", "n2", "n3"]
const members = ids.map((id) => ({ id, address: id }))

const open = (id: string, rank: number, millis = 3_600_000) => Tickets.use(({ Open }) => Open({ id, rank, millis }))
const list = (index = "byRank") => Tickets.use(({ List }) => Effect.map(List({ index }), (found) => found.join("")))
const take = Tickets.use(({ Take }) => Take())
const snapshot = Raft.Raft.use((raft) => raft.snapshot)

/** Three members start with the tickets b, c and a, in that order. A snapshot has a and b, and the log has c. */
const scenario = <E>(program: (cluster: Cluster) => Effect.Effect<void, E>, initial: Release = first) => {
  const releases = new Map(ids.map((id) => [id, initial]))
  const logs: Array<string> = []
  const layer = (options: Raft.Options) => {
    const release = releases.get(options.id)
    const bootstrap = ids.includes(options.id) ? { ...options.bootstrap, members } : undefined
    // A scenario starts all its nodes, so n4 runs apart from the cluster until it is deployed.
    const node: Layer.Layer<"Tickets" | Raft.Raft, unknown, Layer.Services<ReturnType<Release>>> = release
      ? RaftNode.layerSimulated([release])({ ...options, bootstrap })
      : Layer.provide(RaftNode.serve([first]), RaftNode.layerTest)
    return Layer.provide(Layer.fresh(node), Logs.into(logs))
  }
  return TestCluster.scenario(
    layer,
    Effect.fnUntraced(function*(cluster) {
      yield* cluster.node("n4").kill
      yield* cluster.leader.run(Effect.all([open("a", 3), open("b", 1)]))
      for (const id of ids) yield* Effect.delay(cluster.node(id).run(snapshot), 2000)
      yield* cluster.leader.run(open("c", 2))
      const deploy: Cluster["deploy"] = Effect.fnUntraced(function*(id, release, end = "stop") {
        yield* cluster.node(id)[end]
        releases.set(id, release)
        yield* cluster.start(id)
      })
      yield* program({ ...cluster, deploy, logs })
    }),
    { nodes: 4 }
  )
}

it.effect("a cluster that is killed rebuilds its indexes from the snapshot and the log", () =>
  scenario(Effect.fnUntraced(function*({ node, start }) {
    for (const id of ids) yield* node(id).kill
    yield* Effect.forEach(ids, start)
    for (const id of ids) assert.strictEqual(yield* node(id).run(list()), "bca")
  })))

it.effect("a new member builds the indexes from the leader's snapshot", () =>
  scenario(Effect.fnUntraced(function*({ deploy, leader, node }) {
    const add = leader.run(Raft.Raft.use((raft) => raft.addVoter({ id: "n4", address: "n4" })))
    yield* Effect.all([deploy("n4", first), Effect.delay(add, 100)], { concurrency: 2 })
    assert.deepStrictEqual(yield* node("n4").run(Effect.all([take, list()])), ["b", "ca"])
  })))

it.effect("a new index covers the existing rows on each deployed node, and rolls back after a snapshot", () =>
  scenario(Effect.fnUntraced(function*({ deploy, node }) {
    for (const [at, id] of ids.entries()) {
      yield* deploy(id, withNewIndex)
      yield* node(id).run(open(`${at}`, -at))
      assert.strictEqual(yield* node(id).run(list("highest")), `acb${"012".slice(0, at + 1)}`)
    }
    for (const [at, id] of ids.entries()) {
      yield* Effect.andThen(node(id).run(snapshot), deploy(id, first))
      assert.strictEqual(yield* node(id).run(take), `${2 - at}`)
    }
    for (const id of ids) assert.strictEqual(yield* node(id).run(list()), "bca")
  })))

it.effect("a HashMap becomes a table without a migration", () =>
  scenario(
    Effect.fnUntraced(function*({ deploy, node }) {
      for (const [at, id] of ids.entries()) {
        yield* deploy(id, first)
        yield* node("n3").run(open(`${at}`, 4 + at))
        assert.strictEqual(yield* node(id).run(list()), `bca${"012".slice(0, at + 1)}`)
      }
    }),
    withHashMap
  ))

it.effect("a watch on a restarted node shows a row arrive, move and expire", () =>
  scenario(Effect.fnUntraced(function*({ deploy, leader, node }) {
    yield* deploy("n2", first)
    const lists = Replicated.watch(Tickets, "List", { index: "byRank" }).pipe(Stream.take(4), Stream.runCollect)
    const watch = yield* Effect.forkChild(node("n2").run(lists))
    for (const rank of [0, 9]) yield* Effect.delay(leader.run(open("d", rank, 10_000)), 3000)
    assert.deepStrictEqual((yield* Fiber.join(watch)).map((found) => found.join("")), ["bca", "dbca", "bcad", "bca"])
  })))

it.effect("a remote client gets the next page after the cursor's row is removed and the leader is killed", () =>
  scenario(({ leader, network }) =>
    Effect.gen(function*() {
      const { Page } = yield* Tickets
      const page = yield* Page({ cursor: null })
      assert.deepStrictEqual(page.ids, ["b", "c"])
      yield* Effect.all([take, take, open("d", 2), leader.kill, Effect.sleep(10_000)])
      assert.deepStrictEqual(yield* Page({ cursor: page.next }), { ids: ["d", "a"], next: null })
    }).pipe(
      Effect.provide(Layer.provide(Replicated.client([Tickets], { members }), MemoryNetwork.layerTransport)),
      Effect.provideService(MemoryNetwork.MemoryNetwork, network)
    )
  ))

it.effect("a command sees none of the rows that have just expired", () =>
  scenario(Effect.fnUntraced(function*({ leader }) {
    const burst = Array.from({ length: 50 }, (_, at) => open(`t${at}`, 0, 300))
    assert.include(yield* leader.run(Effect.all(burst, { concurrency: burst.length })), 52)
    assert.strictEqual(yield* Effect.delay(leader.run(open("d", 4)), 300), 3)
  })))

it.effect("no query sees a row that has expired by the query's `now`", () =>
  scenario(Effect.fnUntraced(function*({ leader, node }) {
    yield* leader.run(open("d", 0, 300))
    const remaining = Tickets.use(({ Remaining }) => Remaining())
    const poll = (at: number) => Effect.delay(node(ids[at % ids.length]!).run(remaining), 250 + at)
    const times = yield* Effect.all(Array.from({ length: 150 }, (_, at) => poll(at)), { concurrency: 150 })
    assert.deepStrictEqual(times.filter((time) => time <= 0), [])
    assert.deepStrictEqual([times[0]! <= 300, times.at(-1)! > 300], [true, true])
  })))

/** Rolls n2 back, and then clears the alarms about its state, as an operator does. */
const assertRecovers = Effect.fnUntraced(function*({ deploy, node }: Pick<Cluster, "deploy" | "node">) {
  yield* deploy("n2", first)
  assert.deepStrictEqual(yield* node("n2").run(Effect.all([list(), take])), ["ca", "c"])
  for (const id of ids) yield* node(id).run(Raft.clearAlarms("state"))
})

it.effect.each(["stop", "kill"] as const)(
  "after a %s, a member whose edited index function changes its replay serves nothing",
  (end) =>
    scenario(Effect.fnUntraced(function*({ deploy, logs, node }) {
      assert.strictEqual(yield* node("n2").run(take), "b")
      const served = Effect.andThen(deploy("n2", withEditedIndex, end), node("n2").run(list()))
      assert.isTrue(Exit.isFailure(yield* Effect.exit(Effect.timeout(served, 20_000))))
      assert.match(logs.join("\n"), /app\/Tickets.*version/)
      yield* assertRecovers({ deploy, node })
    }))
)

it.effect("a member withholds the first reply that its edited index function changes", () =>
  scenario(Effect.fnUntraced(function*({ deploy, node }) {
    yield* deploy("n2", withEditedIndex)
    assert.strictEqual((yield* Effect.flip(node("n2").run(take)))._tag, "Unknown")
    yield* assertRecovers({ deploy, node })
  })))

it.effect("ReleaseTest accepts a new index and its rollback", () =>
  Effect.gen(function*() {
    const options = { rounds: 2, requireSuccess: true }
    yield* ReleaseTest.check(first, withNewIndex, options)
    assert.deepStrictEqual(yield* ReleaseTest.rollback(first, withNewIndex, options), { isPossible: true })
  }))

it.effect("ReleaseTest names the command that reads an edited index", () =>
  Effect.gen(function*() {
    const exit = yield* Effect.exit(ReleaseTest.check(first, withEditedIndex))
    assert.include(String(exit), "`version: 2` on Take")
  }))

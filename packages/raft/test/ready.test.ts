import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import { Storage } from "effect-raft/Storage"
import * as TestNodes from "./TestNodes.ts"

/** Three nodes. From `slow` on, a state machine takes ten seconds for each piece of the log. */
const slowNodes = Effect.fnUntraced(function*(options: TestNodes.Options = {}) {
  const slow = new Set<string>()
  const nodes = yield* TestNodes.make({
    ...options,
    machine: (id, machine) => ({
      ...machine,
      apply: (commands) => slow.has(id) ? Effect.delay(machine.apply(commands), "10 seconds") : machine.apply(commands)
    })
  })
  return { nodes, slow }
})

const restarted = Effect.fnUntraced(function*(ids: ReadonlyArray<string>, forwards = false) {
  const { nodes, slow } = yield* slowNodes({ ids, forwards })
  const leader = yield* nodes.awaitLeader
  yield* TestNodes.result(leader.raft.propose("a"))
  const id = ids.find((each) => each !== leader.id) ?? leader.id
  yield* nodes.stop(id)
  slow.add(id)
  yield* nodes.start(id)
  return nodes.get(id).raft
})

describe("a node that still applies its log", () => {
  for (const ids of [["n1"], ["n1", "n2", "n3"]]) {
    it.effect(`says so to queries, as one of ${ids.length}`, () =>
      Effect.gen(function*() {
        const raft = yield* restarted(ids)
        const error = yield* Effect.flip(yield* TestNodes.result(raft.read("count")))
        assert.strictEqual(error._tag, "Busy")
        assert.match(error.message, /applied its log up to entry \d, but the query needs entry \d/)
        assert.strictEqual(yield* yield* TestNodes.elapse(Effect.retry(raft.read("count"), { times: 9 }), 30_000), 1)
      }).pipe(Effect.scoped, TestNodes.seeded))

    it.effect(`is ready once it can answer, as one of ${ids.length}`, () =>
      Effect.gen(function*() {
        const raft = yield* restarted(ids)
        const ready = Effect.provideService(Raft.ready, Raft.Raft, raft)
        const early = yield* TestNodes.elapse(Effect.timeoutOption(ready, "8 seconds"), 8000)
        assert.deepStrictEqual(yield* Effect.map(early, ({ _tag }) => _tag), "None")
        assert.match(
          (yield* raft.explain()).reasons.join(),
          /this node is still replaying its log, and has reached entry \d/
        )
        yield* yield* TestNodes.elapse(ready, 30_000)
        assert.notMatch((yield* raft.explain()).reasons.join(), /still (applying|replaying)/)
        assert.strictEqual(yield* yield* TestNodes.elapse(raft.read("count"), 100), 1)
      }).pipe(Effect.scoped, TestNodes.seeded))
  }

  it.effect("tells the caller of a command so, although it leads: the command will not happen", () =>
    Effect.gen(function*() {
      const raft = yield* restarted(["n1"])
      const error = yield* Effect.flip(yield* TestNodes.result(raft.propose("b")))
      assert.strictEqual(error._tag, "Busy")
      assert.match(error.message, /this node is still replaying its log/)
      yield* TestNodes.elapse(Effect.void, 60_000)
      assert.strictEqual(yield* yield* TestNodes.result(raft.read("count")), 1)
    }).pipe(Effect.scoped, TestNodes.seeded))
})

describe("a follower that still applies its log", () => {
  it.effect("says so to the caller of a command", () =>
    Effect.gen(function*() {
      const raft = yield* restarted(["n1", "n2", "n3"], true)
      const error = yield* Effect.flip(yield* TestNodes.result(raft.propose("b")))
      assert.strictEqual(error._tag, "Busy", "it was not sent to the leader, and will not be")
      assert.match(error.message, /this node is still replaying its log/)
    }).pipe(Effect.scoped, TestNodes.seeded))
})

describe("a client outside of the cluster", () => {
  it.effect("is told that the member still applies its log", () =>
    Effect.gen(function*() {
      class Counter extends Replicated.Service<Counter>()("test/Counter", {
        state: Schema.Int,
        commands: { Add: Replicated.command({}) },
        queries: { Total: Replicated.query({ success: Schema.Int }) }
      }) {
        static readonly layer = Counter.toLayer(0, { Add: (total) => [total + 1, undefined], Total: (total) => total })
      }
      const members = [{ id: "n1", address: "n1" }]
      const disk = MemoryStorage.makeDisk()
      const node = (delay: number) =>
        Counter.layer({ id: "n1", bootstrap: { members } }).pipe(
          Layer.provide(Layer.effect(
            Storage,
            Effect.map(MemoryStorage.make(disk), (storage) => ({
              ...storage,
              read: (...entries) => Effect.delay(storage.read(...entries), delay)
            }))
          )),
          Layer.provide(MemoryNetwork.layerTransport)
        )
      const client = Layer.provide(Replicated.client([Counter], { members }), MemoryNetwork.layerTransport)
      const total = Effect.provide(Counter.use((counter) => counter.Total()), client)
      const add = Effect.provide(Counter.use((counter) => counter.Add()), node(0))
      yield* yield* TestNodes.result(add)

      const services = yield* Layer.build(node(9000))
      const ask = Effect.fnUntraced(function*(request: object) {
        const answer = Effect.provide(Replicated.answer(JSON.stringify({ ...request, wait: 100 })), services)
        return JSON.parse(yield* yield* TestNodes.result(answer))
      })
      // Another member may answer a query, and none knows more of a command.
      const query = yield* ask({ see: ["test/Counter", "Total", {}], seen: 0 })
      assert.deepInclude(query, { not: "now", pause: 200 })
      const command = yield* ask({ do: [["test/Counter", "Add", {}]], key: "0102030405060708", first: 1, speaks: 2 })
      assert.deepInclude(command, { outcomes: [{ open: true }] })
      for (const { detail } of [query, command]) assert.match(detail, /^it is still applying its log, and has reached/)
      const error = yield* Effect.flip(yield* TestNodes.result(total))
      assert.match(error.message, /n1 .* is still applying its log, and has reached entry 0 of \d/)
      assert.strictEqual(yield* yield* TestNodes.elapse(Effect.retry(total, { times: 9 }), 30_000), 1)
    }).pipe(Effect.provide(MemoryNetwork.layer()), Effect.scoped, TestNodes.seeded))
})

describe("a node", () => {
  it.effect("is ready once there is a leader, also as a witness", () =>
    Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ witnesses: ["n3"] })
      for (const { raft } of nodes.running()) {
        yield* yield* TestNodes.result(Effect.provideService(Raft.ready, Raft.Raft, raft))
        assert.isDefined((yield* raft.status).leader)
      }
    }).pipe(Effect.scoped, TestNodes.seeded))

  it.effect("is not ready while it waits to be added, and says why once it has stopped", () =>
    Effect.gen(function*() {
      const nodes = yield* TestNodes.make({})
      yield* nodes.start("n4")
      const { raft } = nodes.get("n4")
      const ready = Effect.provideService(Raft.ready, Raft.Raft, raft)
      const early = yield* TestNodes.elapse(Effect.timeoutOption(ready, "20 seconds"), 20_000)
      assert.deepStrictEqual(yield* Effect.map(early, ({ _tag }) => _tag), "None")
      yield* nodes.stop("n4")
      assert.strictEqual((yield* Effect.flip(ready))._tag, "Fatal")
    }).pipe(Effect.scoped, TestNodes.seeded))

  it.effect("is ready as the node of a typed service", () =>
    Effect.gen(function*() {
      class Counter extends Replicated.Service<Counter>()("test/Counter", {
        state: Schema.Int,
        commands: {},
        queries: { Total: Replicated.query({ success: Schema.Int }) }
      }) {
        static readonly layer = Counter.toLayer(7, { Total: (total) => total })
      }
      const node = Counter.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "" }] } }).pipe(
        Layer.provide([MemoryStorage.layer, MemoryNetwork.layerTransport]),
        Layer.provide(MemoryNetwork.layer())
      )
      const total = Effect.andThen(Raft.ready, Effect.flatMap(Counter, (counter) => counter.Total()))
      assert.strictEqual(yield* yield* TestNodes.result(Effect.provide(total, node)), 7)
    }))
})

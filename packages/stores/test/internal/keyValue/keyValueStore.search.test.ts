import { RunningClock } from "@effect-raft/testing"
import * as KeyValueStoreTest from "@effect-raft/testing/KeyValueStoreTest"
import * as StateMachineTest from "@effect-raft/testing/StateMachineTest"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer } from "effect"
import { MemoryNetwork } from "effect-raft"
import { KeyValueStore } from "effect/persistence"
import * as OneFault from "../../../../raft/test/fixtures/OneFault.ts"
import { Keys } from "../../../src/internal/keyValue/keysService.ts"
import * as KeyValues from "../../../src/internal/keyValue/keyValueStore.ts"
import * as TestStores from "../../TestStores.ts"

KeyValueStoreTest.suite("Stores", TestStores.singleNode)
KeyValueStoreTest.suite("Effect's in-memory store", KeyValueStore.layerMemory)

const text = (value: string) => ({ text: value, isBinary: false })

StateMachineTest.suite("Keys", {
  machine: Keys.layer.machine,
  commands: [
    Keys.encodeCommand("Set", { key: "a", value: text("1") }),
    Keys.encodeCommand("Set", { key: "b", value: { text: "AA==", isBinary: true } }),
    Keys.encodeCommand("Replace", { key: "a", before: text("1"), after: text("2") }),
    Keys.encodeCommand("Replace", { key: "a", before: text("1"), after: text("3") }),
    Keys.encodeCommand("Set", { key: "c/1", value: text("") }),
    Keys.encodeCommand("Clear", { prefix: "c/" }),
    Keys.encodeCommand("Remove", { key: "b" }),
    Keys.encodeCommand("Set", { key: "d/1", value: text("4"), millis: 3 }),
    Keys.encodeCommand("Set", { key: "d/2", value: text("4"), millis: 1e9 }),
    Keys.encodeCommand("Set", { key: "d/2", value: text("5") }),
    Keys.encodeCommand("SetMany", { entries: [{ key: "d/3", text: "6", millis: 5 }, { key: "d/4", text: "7" }] }),
    Keys.encodeCommand("ClearSome", { prefix: "d/4" })
  ],
  queries: [
    { tag: "ListAfter", payload: { after: undefined } },
    { tag: "ListAfter", payload: { after: "a" } },
    { tag: "Size", payload: {} },
    { tag: "Get", payload: { key: "a" } },
    { tag: "GetMany", payload: { keys: ["a", "none", "d/2"] } }
  ]
})

describe("modify", () => {
  it.effect("applies every update when nodes and clients modify the same key concurrently", () =>
    Effect.gen(function*() {
      const nodes = yield* TestStores.three
      const contexts = [...nodes.map(({ services }) => services), yield* TestStores.remoteClient]
      const stores = contexts.map((context) => Context.get(context, KeyValueStore.KeyValueStore))
      yield* Effect.forEach(stores.slice(0, 1), (store) => store.set("count", "0"))

      const count = (store: KeyValueStore.KeyValueStore) =>
        Effect.replicateEffect(store.modify("count", (found) => String(Number(found) + 1)), 10)
      yield* Effect.forEach(stores, count, { concurrency: "unbounded" })

      for (const store of stores) assert.strictEqual(yield* store.get("count"), "40")
    }).pipe(Effect.provide([MemoryNetwork.layer(), RunningClock.layer])))
})

describe("a value that is too large for the log", () => {
  it.effect("is rejected with an error that states the cause", () =>
    Effect.gen(function*() {
      const store = yield* KeyValueStore.KeyValueStore
      const error = yield* Effect.flip(store.set("large", "x".repeat(5_000_000)))
      assert.match(error.message, /large|limit|bytes/)
      yield* store.set("small", "x")
    }).pipe(Effect.provide([TestStores.singleNode, RunningClock.layer])))
})

describe("many keys", () => {
  it.effect("are listed and cleared by a remote client, although they exceed the message size limit", () =>
    Effect.gen(function*() {
      const [node = assert.fail()] = yield* TestStores.three
      const keys = Context.get(node.services, KeyValueStore.KeyValueStore)
      const names = Array.from({ length: 20_000 }, (_, index) => `${index % 2}/${String(index).padEnd(1000, ".")}`)
      yield* Effect.forEach(names, (name) => keys.set(name, ""), { concurrency: 500, discard: true })
      const remote = Context.get(yield* TestStores.remoteClient, KeyValueStore.KeyValueStore)
      assert.deepStrictEqual(yield* remote.keys, names.toSorted())
      yield* remote.clearPrefix("1/")
      assert.strictEqual(yield* remote.size, 10_000)
      yield* remote.clear
      assert.deepStrictEqual([yield* remote.size, yield* remote.keys], [0, []])
    }).pipe(Effect.scoped, Effect.provide([MemoryNetwork.layer(), RunningClock.layer])))
})

describe("one request", () => {
  const ways = Object.keys(OneFault.ways) as ReadonlyArray<OneFault.Way>
  it.effect.each(ways)(
    "that %s: the caller receives the error, and the next request succeeds",
    (way) =>
      Effect.gen(function*() {
        const context = yield* TestStores.singleNodeWithServices
        const requests = {
          Set: (store: KeyValueStore.KeyValueStore) => store.set("a", "1"),
          Replace: (store: KeyValueStore.KeyValueStore) => store.modify("a", (value) => `${value}2`),
          Remove: (store: KeyValueStore.KeyValueStore) => store.remove("a"),
          ClearSome: (store: KeyValueStore.KeyValueStore) => store.clear,
          Get: (store: KeyValueStore.KeyValueStore) => store.get("a"),
          ListAfter: (store: KeyValueStore.KeyValueStore) => store.keys
        }
        const store = Context.get(context, KeyValueStore.KeyValueStore)
        const left: Array<string | undefined> = []
        for (const tag of ["Set", "Replace", "Remove", "Set", "ClearSome", "Get", "ListAfter"] as const) {
          const [faulty, fault] = OneFault.make(Context.get(context, Keys), tag, way)
          const affected = yield* Effect.provide(
            KeyValueStore.KeyValueStore,
            Layer.provide(KeyValues.layer, Layer.succeed(Keys, faulty))
          )
          const exit = yield* Effect.exit<unknown, KeyValueStore.KeyValueStoreError, never>(requests[tag](affected))
          assert.isTrue(Exit.isFailure(exit), tag)
          assert.isTrue(fault.hasHappened)
          yield* requests[tag](affected)
          left.push(yield* store.get("a"))
        }
        const twice = way === "loses its response" ? "122" : "12"
        assert.deepStrictEqual(left, ["1", twice, undefined, "1", undefined, undefined, undefined])
      }).pipe(Effect.scoped, Effect.provide(RunningClock.layer))
  )
})

it.effect("modify does not fail if its function throws only for a value that was already overwritten", () =>
  Effect.gen(function*() {
    const nodes = yield* TestStores.three
    yield* Effect.sleep("3 seconds")
    const statuses = yield* Effect.forEach(nodes, ({ raft }) => raft.status)
    const [leader = 0, follower = 0] = ["leader", "follower"].map((each) =>
      statuses.findIndex(({ role }) => role === each)
    )
    const storeAt = (i: number) => Context.get(nodes[i]?.services ?? assert.fail(), KeyValueStore.KeyValueStore)
    const network = yield* MemoryNetwork.MemoryNetwork
    yield* storeAt(follower).set("a", "not JSON")
    yield* network.isolate(`n${follower + 1}`)
    yield* storeAt(leader).set("a", "1")
    yield* network.heal
    assert.strictEqual(yield* storeAt(follower).modify("a", (value) => String(JSON.parse(value) + 1)), "2")
  }).pipe(Effect.scoped, Effect.provide([MemoryNetwork.layer({ delay: [1, 1] }), RunningClock.layer])))

/** Tests that nodes raise and persist alarms for operators. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Metric, Option, Schema } from "effect"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import { Failed, StorageError } from "effect-raft/Storage"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"
import { Alarms } from "../../../src/internal/alarms/alarms.ts"
import { OperatorStore } from "../../../src/internal/alarms/operatorStore.ts"
import * as TypedNodes from "../../clusters/TypedNodes.ts"

const { seeded, until } = TestNodes

const handlers = (fails: (how: string) => boolean) => ({
  Do: (total: number, { how }: { readonly how: string }): readonly [number, number] => {
    if (fails(how)) throw new Error(`unhandled case: ${how}`)
    return [total + 1, total + 1]
  }
})

class Work extends Replicated.Service<Work>()("test/Work", {
  state: Schema.Int,
  commands: { Do: Replicated.command({ payload: { how: Schema.String }, success: Schema.Int }) },
  queries: {}
}) {
  static readonly layer = Work.toLayer(0, handlers((how) => how !== "this"))
  static readonly tolerant = Work.toLayer(0, handlers(() => false))
}

const work = (how: string) => Work.encodeCommand("Do", { how })

const alarmsOf = (nodes: TestNodes.TestNodes, id: string) =>
  Effect.map(nodes.get(id).raft.status, ({ alarms }) => alarms.map(({ kind, message }) => `${kind}: ${message}`))

const clear = (nodes: TestNodes.TestNodes, id: string, kind?: string) =>
  Effect.provideService(Raft.clearAlarms(kind), Raft.Raft, nodes.get(id).raft)

const restart = (nodes: TestNodes.TestNodes, id: string) => Effect.andThen(nodes.stop(id), nodes.start(id))

const metrics = Effect.map(
  Metric.snapshot,
  (all) =>
    all.flatMap(({ attributes = {}, id, state }) =>
      id === "effect_raft_alarms" && attributes["node"] === "n1"
        ? [`${attributes["kind"]} ${"value" in state ? state.value : ""}`]
        : []
    )
)

describe("a command that throws", () => {
  it.effect("raises an alarm on every node, which survives restarts until it is cleared", () =>
    seeded(
      Effect.gen(function*() {
        const nodes = yield* TypedNodes.make(() => Work.layer)
        for (const how of ["this", "that", "it"]) yield* TypedNodes.propose(nodes, work(how))
        yield* TestClock.adjust(1000)
        const [alarm = "", ...more] = yield* alarmsOf(nodes, "n1")
        assert.match(alarm, /^command: command test\/Work\.Do in entry \d+ threw; .* unhandled case: that$/)
        assert.deepStrictEqual(more, [])
        assert.deepStrictEqual(yield* metrics, [
          "disk 0",
          "command 1",
          "state 0",
          "room 0",
          "stuck 0",
          "replay 0",
          "deadline 0"
        ])

        for (const id of ["n1", "n2", "n3"]) yield* restart(nodes, id)
        yield* TypedNodes.propose(nodes, work("this"))
        yield* TestClock.adjust(1000)
        for (const id of ["n1", "n2", "n3"]) assert.deepStrictEqual(yield* alarmsOf(nodes, id), [alarm])
        const { reasons } = yield* nodes.get("n2").raft.explain()
        assert.include(reasons.map((reason) => `command: ${reason}`), alarm)

        assert.deepStrictEqual(yield* clear(nodes, "n1", "disk"), [])
        assert.strictEqual((yield* clear(nodes, "n1")).length, 1)
        assert.deepStrictEqual(yield* alarmsOf(nodes, "n1"), [])
        // The node replays its log, and the command throws again.
        yield* restart(nodes, "n1")
        yield* TypedNodes.propose(nodes, work("this"))
        yield* TestClock.adjust(1000)
        assert.deepStrictEqual(yield* alarmsOf(nodes, "n1"), [])

        yield* TypedNodes.propose(nodes, work("something else"))
        yield* TestClock.adjust(1000)
        assert.match((yield* alarmsOf(nodes, "n1")).join(), /unhandled case: something else$/)
      }).pipe(Effect.provideService(Metric.MetricRegistry, new Map()))
    ))

  it.effect("on only one node raises an alarm that survives a restart with the correct version", () =>
    seeded(Effect.gen(function*() {
      let version: TypedNodes.Version = Work.tolerant
      const nodes = yield* TypedNodes.make((id) => id === "n2" ? version : Work.layer)
      yield* TypedNodes.propose(nodes, work("that"))
      const alarm = Effect.map(alarmsOf(nodes, "n2"), (all) => all.find((each) => each.startsWith("state: ")))
      yield* until(Effect.map(alarm, Option.fromUndefinedOr))

      version = Work.layer
      yield* restart(nodes, "n2")
      yield* TestClock.adjust(120_000)

      assert.match((yield* alarm) ?? "", /^state: the state of n2 has diverged from n1, n3 after entry \d+$/)
      const { reasons } = yield* nodes.get("n2").raft.explain()
      assert.notMatch(reasons.join("\n"), /cannot continue/)
    })))
})

describe("a disk that has lost entries", () => {
  it.effect("raises an alarm that survives the repair and a restart", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TypedNodes.make(() => Work.layer)
      for (const how of ["this", "this"]) yield* TypedNodes.propose(nodes, work(how))
      yield* TestClock.adjust(1000)
      yield* nodes.stop("n1")
      const disk = nodes.disks.get("n1") ?? assert.fail("n1 has no disk")
      MemoryStorage.damage(disk, disk.recovered.log.last)
      yield* nodes.start("n1")
      yield* TestClock.adjust(5000)
      assert.isUndefined(disk.damaged)

      yield* restart(nodes, "n1")
      yield* TestClock.adjust(5000)

      const alarm = /the disk of n1 had lost entry \d+ when n1 started/
      assert.match((yield* alarmsOf(nodes, "n1")).join(), alarm)
      yield* clear(nodes, "n1", "disk")
      assert.isEmpty(yield* alarmsOf(nodes, "n1"))
    })))
})

describe("the alarms of a node", () => {
  const make = (options: Partial<ConstructorParameters<typeof OperatorStore>[0]> = {}) =>
    Effect.map(Clock.Clock, (clock) => {
      const store = new OperatorStore({ storage: {}, kept: undefined, ...options })
      return { store, alarms: new Alarms({ record: store, clock, id: "n1" }) }
    })

  it.effect("are bounded per kind, and cause no disk writes beyond the bound", () =>
    Effect.gen(function*() {
      const kept: Array<string> = []
      const { alarms, store } = yield* make({
        storage: { keepAlarms: (text) => Effect.sync(() => void kept.push(text)) }
      })
      for (let index = 1; index <= 1000; index++) {
        alarms.commandThrew(index, `command ${index}${"\u0001".repeat(1000)}`, "\u0001".repeat(10_000))
        yield* store.flush
      }
      alarms.raise("disk", "n1", "lost")
      yield* store.flush
      assert.strictEqual(alarms.all.length, 17)
      assert.strictEqual(kept.length, 17)
      assert.isBelow((kept.at(-1) ?? "").length, 256 * 1024 / 3)
      const { alarms: again } = yield* make({ kept: kept.at(-1) })
      assert.deepStrictEqual(again.all, alarms.all)
    }))

  it.effect("are kept when the event history exceeds the size limit", () =>
    Effect.gen(function*() {
      const kept: Array<string> = []
      const { alarms, store } = yield* make({
        storage: { keepAlarms: (text) => Effect.sync(() => void kept.push(text)) }
      })
      alarms.raise("disk", "n1", "lost")
      store.write({ events: "é".repeat(100_000) })
      yield* store.flush
      store.write({ events: "é".repeat(200_000) })
      yield* store.flush
      assert.deepStrictEqual(kept.map((text) => Object.keys(JSON.parse(text))), [
        ["alarms", "cleared", "events"],
        ["alarms", "cleared"]
      ])
      assert.deepStrictEqual((yield* make({ kept: kept.at(-1) })).alarms.all, alarms.all)
    }))

  it.effect("are persisted immediately, but the event history only after the node has run for a second", () =>
    Effect.gen(function*() {
      const run = Effect.fnUntraced(function*(millis: number, raises: boolean) {
        const kept: Array<string> = []
        const storage = { keepAlarms: (text: string) => Effect.sync(() => void kept.push(text)) }
        const { alarms, store } = yield* make({ storage })
        const running = yield* Effect.forkChild(store.run, { startImmediately: true })
        store.writeLater({ events: ["started"] })
        if (raises) alarms.raise("disk", "n1", "lost")
        yield* TestClock.adjust(millis)
        store.writeLater({ events: ["started", "stopped"] })
        yield* Fiber.interrupt(running)
        return kept.map((text) => JSON.parse(text).events.length)
      })
      assert.deepStrictEqual(yield* run(900, false), [])
      assert.deepStrictEqual(yield* run(1100, false), [1, 2])
      assert.deepStrictEqual(yield* run(10, true), [1, 2])
    }))

  it.effect("stay readable, even if only the event history was written", () =>
    Effect.gen(function*() {
      const kept: Array<string> = []
      const { store } = yield* make({ storage: { keepAlarms: (text) => Effect.sync(() => void kept.push(text)) } })
      store.write({ events: [] })
      yield* store.flush
      // A record without these two fields counts as corrupt.
      assert.deepStrictEqual(kept.map((text) => JSON.parse(text)), [{ alarms: [], cleared: 0, events: [] }])
    }))

  it.effect("start with a disk alarm if the stored list cannot be read", () =>
    Effect.gen(function*() {
      for (const kept of ["", "{", "{\"alarms\":[{}],\"cleared\":0}"]) {
        const [alarm] = (yield* make({ kept })).alarms.all
        assert.strictEqual(alarm?.kind, "disk")
      }
    }))

  it.effect("are written again with backoff after a failed write", () =>
    Effect.gen(function*() {
      const error = new StorageError({ reason: new Failed({ operation: "write", path: "alarms", cause: "EIO" }) })
      const attempts: Array<string> = []
      const keepAlarms = (text: string) => attempts.push(text) < 3 ? Effect.fail(error) : Effect.void
      const { alarms, store } = yield* make({ storage: { keepAlarms } })
      yield* Effect.forkChild(store.run, { startImmediately: true })
      alarms.raise("disk", "n1", "lost")
      yield* TestClock.adjust(5000)
      assert.lengthOf(attempts, 2)
      yield* TestClock.adjust(100_000)
      assert.lengthOf(attempts, 3)
      assert.include(attempts[2], "lost")
    }))

  it.effect("work if the storage does not support them or fails", () =>
    Effect.gen(function*() {
      const reason = new Failed({ operation: "write", path: "alarms", cause: new Error("the disk is full") })
      for (const storage of [{}, { keepAlarms: () => Effect.fail(new StorageError({ reason })) }]) {
        const { alarms, store } = yield* make({ storage })
        yield* Effect.forkChild(store.run, { startImmediately: true })
        alarms.raise("disk", "n1", "lost")
        yield* TestClock.adjust(10)
        assert.strictEqual((yield* alarms.clear(undefined)).length, 1)
        assert.deepStrictEqual(alarms.all, [])
      }
    }))
})

describe("a problem that the storage detects between writes", () => {
  it.effect("raises an alarm, which returns after being cleared if no space was freed", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({
        storage: (id, storage) => ({
          ...storage,
          watch: (warn) =>
            Effect.forever(Effect.andThen(id === "n1" ? warn("1 MiB is left") : Effect.void, Effect.sleep(1000)))
        })
      })
      yield* nodes.awaitLeader
      yield* TestClock.adjust(5000)
      assert.deepStrictEqual(yield* alarmsOf(nodes, "n1"), ["room: n1: 1 MiB is left"])
      assert.deepStrictEqual(yield* alarmsOf(nodes, "n2"), [])
      yield* clear(nodes, "n1")
      assert.deepStrictEqual(yield* alarmsOf(nodes, "n1"), [])
      yield* TestClock.adjust(1000)
      assert.deepStrictEqual(yield* alarmsOf(nodes, "n1"), ["room: n1: 1 MiB is left"])
    })))

  it.effect("stops a leader whose files are lost, and another node takes over", () =>
    seeded(Effect.gen(function*() {
      const lost = new Set<string>()
      const cause = new Error("it was deleted")
      const gone = new StorageError({ reason: new Failed({ operation: "find", path: "data", cause }) })
      const nodes = yield* TestNodes.make({
        storage: (id, storage) => ({
          ...storage,
          watch: () => Effect.forever(Effect.suspend(() => lost.has(id) ? Effect.fail(gone) : Effect.sleep(1000)))
        })
      })
      const { id, raft } = yield* nodes.awaitLeader
      lost.add(id)
      yield* TestClock.adjust(5000)
      const { alarms, stopped } = yield* raft.status
      assert.strictEqual(stopped?.reason, "Storage")
      assert.include(alarms[0]?.message, "it was deleted")
      const others = yield* Effect.forEach(nodes.running().filter((node) => node.id !== id), (node) => node.raft.status)
      assert.isTrue(others.some(({ role }) => role === "leader"))
    })))
})

it.effect("an oversized operator record loses only its histories", () =>
  Effect.gen(function*() {
    let kept = ""
    const storage = { keepAlarms: (text: string) => Effect.sync(() => void (kept = text)) }
    const record = new OperatorStore({ storage, kept: undefined })
    const flags = { copiedAt: 7, isUnconfirmed: true, suspectUpTo: 5 }
    record.write({ ...flags, events: ["é".repeat(100_000)], leaders: ["x".repeat(100_000)] })
    yield* record.flush
    assert.deepStrictEqual(JSON.parse(kept), { alarms: [], cleared: 0, ...flags })
  }))

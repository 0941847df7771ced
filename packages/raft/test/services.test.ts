import { assert, describe, it } from "@effect/vitest"
import { Cause, Clock, Context, Effect, Exit, Fiber, Layer, Random, Result, Schema, Stream } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import { CommandFailed, type StateMachine } from "effect-raft/StateMachine"
import { TestClock } from "effect/testing"
import * as LocalQueries from "../src/internal/service/localQueries.ts"
import { optionsOf } from "../src/internal/service/multiService.ts"
import * as Registry from "../src/internal/service/registry.ts"
import * as Machine from "../src/internal/service/stateMachine.ts"
import * as StateMigrations from "../src/internal/service/upgrade/stateMigrations.ts"
import * as TypedCluster from "./TypedCluster.ts"
import { logged } from "./TypedNodes.ts"
import { settle } from "./VirtualTime.ts"

const { ids } = TypedCluster

/**
 * Two services whose commands and queries have the same names. Both states are emptied some time after the first
 * change.
 */
const definition = {
  state: Schema.Struct({ total: Schema.Int, until: Schema.Number }),
  commands: { Add: Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int }) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}
type State = typeof definition.state.Type
const empty: State = { total: 0, until: Infinity }
const functions = (millis: number) => ({
  Add: ({ total, until }: State, { amount }: { readonly amount: number }, _: unknown, now: number) =>
    [{ total: total + amount, until: Math.min(until, now + millis) }, total + amount] as const,
  Total: ({ total }: State) => total
})
const expiry = { due: ({ until }: State) => until, onDue: () => empty }

class Votes extends Replicated.Service<Votes>()("app/Votes", definition) {
  static readonly layer = Votes.toLayer(empty, functions(60_000), expiry)
}
class Likes extends Replicated.Service<Likes>()("app/Likes", definition) {
  static readonly layer = Likes.toLayer(empty, functions(20_000), expiry)
}

const both = (options: Raft.Options) => Replicated.node([Votes.layer, Likes.layer], options)

const seeded = <A, E, R>(effect: Effect.Effect<A, E, R>) => Random.withSeed(effect, "services")

type Services = Context.Context<Votes | Likes>

const vote = (services: Services, amount: number) =>
  settle(Effect.provide(Effect.flatMap(Votes, (votes) => votes.Add({ amount })), services))

const like = (services: Services, amount: number) =>
  settle(Effect.provide(Effect.flatMap(Likes, (likes) => likes.Add({ amount })), services))

const totals = Effect.fnUntraced(function*(services: Services) {
  const read = Effect.all([
    Effect.flatMap(Votes, (votes) => votes.Total()),
    Effect.flatMap(Likes, (likes) => likes.Total())
  ])
  return yield* settle(Effect.provide(read, services))
})

describe("a service that is added to a cluster", () => {
  it.effect("waits until all members run it, and finds what the first one had written", () =>
    seeded(Effect.gen(function*() {
      const { rafts, start } = yield* TypedCluster.make({ snapshotEntries: 1_000_000 })
      const alone = yield* Effect.forEach(ids, (id) => start(id, Votes.layer))
      yield* settle(
        Effect.provide(Effect.flatMap(Votes, (votes) => votes.Add({ amount: 5 })), alone[0] ?? assert.fail())
      )

      const one = yield* start("n1", both)
      const two = yield* start("n2", both)
      assert.strictEqual(yield* vote(two, 1), 6)
      const request = { do: [["app/Likes", "Add", { amount: 1 }]], key: "0123456789abcdef", first: 1, wait: 5000 }
      const told = yield* settle(Effect.provide(Replicated.answer(JSON.stringify(request)), one))
      assert.deepInclude(JSON.parse(told), { not: "now", pause: 1000 })
      const begun = yield* Clock.currentTimeMillis
      const { message } = yield* Effect.flip(like(one, 1))
      assert.strictEqual(message, "app/Likes is unavailable until all members run it; try again in 1000 ms")
      assert.isAtLeast((yield* Clock.currentTimeMillis) - begun, 5000)

      // Until then the way back is open, also behind a snapshot.
      for (const raft of rafts()) yield* settle(raft.snapshot)
      const back = yield* start("n2", Votes.layer)
      assert.strictEqual(yield* settle(Effect.provide(Effect.flatMap(Votes, (votes) => votes.Total()), back)), 6)
      const again = yield* start("n2", both)

      const early = yield* Effect.forkChild(like(one, 3))
      const three = yield* start("n3", both)
      yield* TestClock.adjust("2 seconds")
      assert.strictEqual(yield* Fiber.join(early), 3)
      assert.strictEqual(yield* like(three, 4), 7)
      for (const services of [one, again, three]) assert.deepStrictEqual(yield* totals(services), [6, 7])

      // Once from the log, and once from a snapshot.
      assert.deepStrictEqual(yield* totals(yield* start("n1", both)), [6, 7])
      for (const raft of rafts()) yield* settle(raft.snapshot)
      for (const id of ids) assert.deepStrictEqual(yield* totals(yield* start(id, both)), [6, 7])
    })))

  it.effect("must be run by every member from then on", () => {
    const { layer, lines } = logged()
    return seeded(Effect.gen(function*() {
      const { start } = yield* TypedCluster.make()
      const [one] = yield* Effect.forEach(ids, (id) => start(id, both))
      yield* like(one ?? assert.fail(), 1)
      yield* start("n3", Votes.layer)
      yield* TestClock.adjust("1 second")
      assert.isTrue(
        lines.some((line) => line.includes("the cluster has enabled app/Likes beside app/Votes")),
        lines.join("\n")
      )
    })).pipe(Effect.provide(layer))
  })
})

describe("two services on one node", () => {
  it.effect("take commands as soon as a node leads that is alone", () =>
    Effect.gen(function*() {
      const node = both({ id: "n1", bootstrap: { members: [{ id: "n1", address: "n1" }] } }).pipe(
        Layer.provide([MemoryStorage.layer, Layer.provide(MemoryNetwork.layerTransport, MemoryNetwork.layer())])
      )
      const services = yield* Layer.build(node)
      assert.strictEqual(yield* like(services, 5), 5)
      assert.isBelow(yield* Clock.currentTimeMillis, 200)
    }))

  it.effect("take no commands while another member has them in another order", () =>
    seeded(Effect.gen(function*() {
      const { start } = yield* TypedCluster.make()
      const [one] = yield* Effect.forEach(ids, (id) => start(id, both))
      yield* start("n3", (options) => Replicated.node([Likes.layer, Votes.layer], options))
      yield* TestClock.adjust("2 seconds")
      const busy = yield* Effect.flip(vote(one ?? assert.fail(), 1))
      assert.match(busy.message, /app\/Votes\.Add is rejected because n3 lists app\/Votes after another service/)
    })))

  it.effect("change by themselves, each at its own time, and tell their own changes", () =>
    seeded(Effect.gen(function*() {
      const { start } = yield* TypedCluster.make()
      const [one, two] = yield* Effect.forEach(ids, (id) => start(id, both))
      if (one === undefined || two === undefined) return assert.fail("they do not run")
      yield* vote(one, 1)
      yield* like(one, 2)
      yield* TestClock.adjust("21 seconds")
      assert.deepStrictEqual(yield* totals(two), [1, 0])
      yield* TestClock.adjust("40 seconds")
      assert.deepStrictEqual(yield* totals(two), [0, 0])
      const told = Effect.all([
        Stream.runCollect(Stream.take(Replicated.changes(Votes), 2)),
        Stream.runCollect(Stream.take(Replicated.changes(Likes), 2))
      ])
      const seen = (yield* settle(Effect.provide(told, two))).map((changes) =>
        changes.map((change) => change._tag === "Applied" ? change.payload.amount : change._tag)
      )
      assert.deepStrictEqual(seen, [[1, "Due"], [2, "Due"]])
    })))
})

const partOf = (service: object) => {
  const described = Registry.find(service)
  const snapshots = StateMigrations.make(described, [])
  return { described, snapshots, initial: empty, handlers: functions(5), due: undefined, onDue: undefined }
}

const likeOnce = {
  position: { term: 1, index: 1 },
  payload: new TextEncoder().encode("[\"app/Likes/Add\",{\"amount\":2}]")
}

describe("the state of several services", () => {
  it("changes by itself only once all members have the release for it", () => {
    const part = { ...partOf(Votes), due: () => 7, onDue: () => empty }
    for (const others of [[], [partOf(Likes)]]) {
      const { due, initial } = optionsOf({ first: part, others, retired: [] })
      assert.deepStrictEqual([due?.(initial, []), due?.(initial, ["app/Votes+due"])], [Infinity, 7])
    }
    const { abilities } = optionsOf({ first: part, others: [partOf(Likes)], retired: [] })
    assert.deepStrictEqual(abilities, ["app/Likes beside app/Votes", "app/Votes+due"], "the other one has nothing due")
  })

  it.effect("stays as it is when a command returns what no snapshot can hold", () =>
    Effect.gen(function*() {
      const wrong = { ...functions(5), Add: () => [{ total: Number.NaN, until: 0 }, 0] }
      const likes = { ...partOf(Likes), handlers: wrong }
      const machine = Machine.make(optionsOf({ first: partOf(Votes), others: [likes], retired: [] }))
      const [reply] = yield* machine.apply([likeOnce])
      assert.instanceOf(reply, CommandFailed)
      assert.strictEqual(yield* machine.read({ tag: "app/Likes/Total", payload: {} }, 1), 0)
    }))

  it.effect("has news for those who watch the service that has changed, and for no others", () =>
    Effect.gen(function*() {
      const machine = Machine.make(optionsOf({ first: partOf(Votes), others: [partOf(Likes)], retired: [] }))
      const ask = Effect.fnUntraced(function*(tag: string, last = LocalQueries.noResult) {
        let answered = last
        yield* machine.read(new LocalQueries.RerunBatch((again) => void (answered = again({ tag, payload: {} }, last))), 1)
        return answered
      })
      const [votes, likes] = [yield* ask("Total"), yield* ask("app/Likes/Total")]
      yield* machine.apply([likeOnce])
      assert.strictEqual(yield* ask("Total", votes), votes)
      assert.deepInclude(yield* ask("app/Likes/Total", likes), { value: 2 })
    }))

  it.effect("stays as it is when a command fails with an error of its own", () =>
    Effect.gen(function*() {
      const refusing = { ...functions(5), Add: () => Result.fail("full") }
      const likes = { ...partOf(Likes), handlers: refusing }
      const machine = Machine.make(optionsOf({ first: partOf(Votes), others: [likes], retired: [] }))
      const [reply] = yield* machine.apply([likeOnce])
      assert.isTrue(Machine.isExpectedError(reply) && reply.error === "full")
      assert.strictEqual(yield* machine.read({ tag: "app/Likes/Total", payload: {} }, 1), 0)
    }))
})

describe("a service whose name begins like that of a retired one", () => {
  it.effect("keeps its commands", () =>
    Effect.gen(function*() {
      const machine = Machine.make(optionsOf({ first: partOf(Votes), others: [partOf(Likes)], retired: ["app/Like"] }))
      assert.deepStrictEqual(yield* machine.apply([likeOnce]), [2])
    }))
})

describe("the snapshot of several services", () => {
  const textOf = (machine: StateMachine["Service"]) =>
    Effect.map(Stream.mkString(Stream.decodeText(Stream.unwrap(machine.snapshot))), (text): unknown => JSON.parse(text))

  it.effect("is refused by a release that has only some of them", () =>
    Effect.gen(function*() {
      const both = { first: partOf(Votes), others: [partOf(Likes)], retired: [] }
      const [machine, other] = [Machine.make(optionsOf(both)), Machine.make(optionsOf({ ...both, others: [] }))]
      yield* machine.apply([likeOnce])
      const snapshot = yield* machine.snapshot
      const exit = yield* Effect.exit(other.restore(snapshot))
      assert.match(Exit.isFailure(exit) ? String(Cause.squash(exit.cause)) : "", /this version does not run/)
    }))

  it.effect("is that of the first one alone until another has changed", () =>
    Effect.gen(function*() {
      const options = optionsOf({ first: partOf(Votes), others: [partOf(Likes)], retired: [] })
      const machine = Machine.make(options)
      const apply = (index: number, command: string) =>
        machine.apply([{ position: { term: 1, index }, payload: new TextEncoder().encode(command) }])
      yield* apply(1, "[\"Add\",{\"amount\":1}]")
      const votes = { total: 1, until: 5 }
      assert.deepStrictEqual(yield* textOf(machine), votes)
      yield* apply(2, "[\"app/Likes/Add\",{\"amount\":2}]")
      const states = { "app/Votes": votes, "app/Likes": { total: 2, until: 5 } }
      assert.deepStrictEqual(yield* textOf(machine), ["effect-raft/services", states, []])
    }))
})

describe("a follower", () => {
  it.effect("sends commands to the leader, unless its options leave that to the caller", () =>
    seeded(Effect.gen(function*() {
      const { lead, start } = yield* TypedCluster.make()
      const [, two = assert.fail(), three = assert.fail()] = yield* Effect.forEach(
        ids,
        (id) => start(id, (options) => Votes.layer(id === "n2" ? { ...options, forwards: false } : options))
      )
      yield* settle(lead("n1"))
      const add = Effect.flatMap(Votes, (votes) => votes.Add({ amount: 1 }))
      assert.deepInclude(yield* settle(Effect.flip(Effect.provide(add, two))), { _tag: "NotLeader", leader: "n1" })
      assert.strictEqual(yield* settle(Effect.provide(add, three)), 1)
    })))
})

describe("a client outside of the cluster", () => {
  it.effect("reaches each service of a node", () =>
    seeded(Effect.gen(function*() {
      const { start } = yield* TypedCluster.make()
      const [one] = yield* Effect.forEach(ids, (id) => start(id, both))
      if (one === undefined) return assert.fail("it does not run")
      yield* like(one, 5)
      const calls = [["app/Votes", "Add", { amount: 1 }], ["app/Likes", "Add", { amount: 2 }]]
      const say = (request: object) => settle(Effect.provide(Replicated.answer(JSON.stringify(request)), one))
      const done = yield* say({ do: calls, key: "0123456789abcdef", first: 1, wait: 5000 })
      assert.deepStrictEqual(JSON.parse(done).outcomes, [{ ok: 1 }, { ok: 7 }])
      const seen = yield* say({ see: ["app/Likes", "Total", {}], seen: 0, wait: 5000 })
      assert.deepStrictEqual(JSON.parse(seen).outcomes, [{ ok: 7 }])
    })))
})

describe("a retired service", () => {
  it.effect("is refused at once, and can be left out in the end", () =>
    seeded(Effect.gen(function*() {
      const { rafts, start } = yield* TypedCluster.make({ snapshotEntries: 1_000_000 })
      const [one] = yield* Effect.forEach(ids, (id) => start(id, both))
      yield* vote(one ?? assert.fail(), 1)
      yield* like(one ?? assert.fail(), 2)
      const without = (options: Raft.Options) =>
        Replicated.node([Votes.layer, Replicated.retired("app/Likes")], options)
      yield* start("n2", without)
      yield* TestClock.adjust("2 seconds")
      assert.strictEqual((yield* Effect.flip(like(one ?? assert.fail(), 2)))._tag, "Busy")
      for (const id of ids) yield* start(id, without)
      yield* TestClock.adjust("5 seconds")
      for (const raft of rafts()) yield* settle(raft.snapshot)
      const late = Context.get(yield* start("n1", both), Raft.Raft)
      yield* TestClock.adjust("1 second")
      const { reasons } = yield* late.explain()
      assert.isTrue(reasons.some((reason) => reason.includes("app/Likes was retired")), reasons.join("\n"))
      for (const id of ids) {
        const services = yield* start(id, Votes.layer)
        assert.strictEqual(yield* settle(Effect.provide(Effect.flatMap(Votes, (votes) => votes.Total()), services)), 1)
      }
    })))

  it("cannot be the first one, or the only one, and no service can be named twice", () => {
    const options = { id: "n1" }
    assert.throws(() => Replicated.retired("app/Likes")(options), "app/Likes is retired. List it after a service")
    assert.throws(() => Replicated.node([Replicated.retired("app/Likes"), Votes.layer], options), "must not be retired")
    assert.throws(() => Replicated.node([Votes.layer, Votes.layer], options), "listed twice")
    const { Add } = definition.commands
    const Odd = Replicated.Service()("app/Odd", { ...definition, commands: { "app/Votes/Add": Add } })
    const odd = Odd.toLayer(empty, { "app/Votes/Add": functions(5).Add, Total: functions(5).Total })
    assert.throws(() => Replicated.node([odd, Votes.layer], options), "would be ambiguous")
  })
})

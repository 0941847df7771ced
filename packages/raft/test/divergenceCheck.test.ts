/** Tests that members notice it when their states differ, and only then. */
import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Option, Schedule, Schema, Stream } from "effect"
import * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import * as TestNodes from "./TestNodes.ts"
import * as TypedCluster from "./TypedCluster.ts"
import * as TypedNodes from "./TypedNodes.ts"

const { elapse, seeded, until } = TestNodes

class Sum extends Replicated.Service<Sum>()("test/Sum", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ payload: { amount: Schema.Int } }) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly times = (factor: number) =>
    Sum.toLayer(0, { Add: (sum, { amount }) => [sum + factor * amount, undefined], Total: (sum) => sum })
  static readonly picky = Sum.toLayer(0, { Add: () => assert.fail("no"), Total: (sum) => sum })
}

const add = Sum.encodeCommand("Add", { amount: 1 })

/** Starts a node for each factor by which its handler multiplies. */
const start = (factors: Readonly<Record<string, number>>, options: TestNodes.Options = {}) =>
  TypedNodes.make((id) => Sum.times(factors[id] ?? 1), { ids: Object.keys(factors), ...options })

const reasonsOf = (nodes: TestNodes.TestNodes, id: string) =>
  Effect.map(nodes.get(id).raft.explain(), ({ reasons }) => reasons.join("\n"))

/** Waits until a node says this in its explanation. */
const says = (nodes: TestNodes.TestNodes, id: string, what: RegExp) =>
  until(Effect.map(reasonsOf(nodes, id), (reasons) => what.test(reasons) ? Option.some(reasons) : Option.none()))

const alarms = Effect.fnUntraced(function*(nodes: TestNodes.TestNodes) {
  const all = yield* Effect.forEach(nodes.running(), ({ raft }) => raft.status)
  return all.map(({ alarms = [] }) => alarms.filter(({ kind }) => kind === "state").map(({ about }) => about).join())
})

const total = (nodes: TestNodes.TestNodes, id: string) =>
  elapse(
    nodes.get(id).raft.read({ tag: "Total", payload: {} }, { consistency: "stale", maxAge: Number.POSITIVE_INFINITY }),
    100
  )

const waits = /cannot go on after entry \d+.*the state of n2 differs from that of n1, n3/

describe("a state that is not that of the majority", () => {
  it.effect("is found at once. Its node answers nothing more, takes no snapshot, and has an alarm", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* start({ n1: 1, n2: 2, n3: 1 })
      yield* TypedNodes.propose(nodes, add)

      yield* says(nodes, "n2", waits)
      yield* TestClock.adjust(1000)

      assert.deepStrictEqual(yield* alarms(nodes), ["n2", "n2", "n2"])
      assert.isTrue(Exit.isSuccess(yield* TypedNodes.propose(nodes, add)))
      const answers = yield* Effect.forEach(["n1", "n2", "n3"], (id) => total(nodes, id))
      assert.deepStrictEqual(answers.map(Exit.isSuccess), [true, false, true])
      assert.match(String(answers[1]), /Busy.*the state of this node is not that of the others/)
      assert.isTrue(Exit.isFailure(yield* elapse(nodes.get("n2").raft.snapshot, 20_000)))
    })))

  it.effect("is found if a command threw on one node only", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TypedNodes.make((id) => id === "n2" ? Sum.picky : Sum.times(1))
      yield* TypedNodes.propose(nodes, add)
      yield* says(nodes, "n2", waits)
    })))

  it.effect("costs its node the lead", () =>
    seeded(Effect.gen(function*() {
      const factors: Record<string, number> = { n1: 1, n2: 1, n3: 1 }
      const nodes = yield* start(factors)
      const { id } = yield* nodes.awaitLeader
      yield* nodes.stop(id)
      factors[id] = 2
      yield* nodes.start(id)
      yield* elapse(nodes.get(id).raft.transfer(id), 5000)
      yield* TypedNodes.propose(nodes, add)
      yield* says(nodes, id, /cannot go on after entry/)
      yield* TestClock.adjust(20_000)
      assert.notStrictEqual((yield* nodes.awaitLeader).id, id)
    })))

  it.effect("is forgotten once its node runs the release of the others, for it took no snapshot", () =>
    seeded(Effect.gen(function*() {
      const factors: Record<string, number> = { n1: 1, n2: 2, n3: 1 }
      const nodes = yield* start(factors)
      yield* TypedNodes.propose(nodes, add)
      yield* says(nodes, "n2", waits)
      factors["n2"] = 1
      yield* nodes.stop("n2")
      yield* nodes.start("n2")
      yield* TypedNodes.propose(nodes, add)
      yield* TestClock.adjust(5000)

      assert.notMatch(yield* reasonsOf(nodes, "n2"), /cannot go on/)
      assert.deepStrictEqual(yield* total(nodes, "n2"), Exit.succeed(2))
      yield* Effect.forEach(
        nodes.running(),
        ({ raft }) => Effect.provideService(Raft.clearAlarms("state"), Raft.Raft, raft)
      )
      yield* TypedNodes.propose(nodes, add)
      yield* TestClock.adjust(20_000)
      assert.deepStrictEqual(yield* alarms(nodes), ["", "", ""])
    })))

  it.effect("is found again if a snapshot has kept it, until its node gets an empty disk", () =>
    seeded(Effect.gen(function*() {
      const factors: Record<string, number> = { n1: 1, n2: 1, n3: 1 }
      const nodes = yield* start(factors)
      yield* TypedNodes.propose(nodes, add)
      yield* nodes.stop("n1")
      yield* nodes.stop("n3")
      yield* nodes.stop("n2")
      factors["n2"] = 2
      yield* nodes.start("n2")
      yield* nodes.start("n1")
      yield* TypedNodes.propose(nodes, add)
      // Two members that differ: nobody can tell who is right, so a snapshot is taken.
      assert.isTrue(Exit.isSuccess(yield* elapse(nodes.get("n2").raft.snapshot, 5000)))
      factors["n2"] = 1
      yield* nodes.stop("n2")
      yield* nodes.start("n2")
      yield* nodes.start("n3")
      yield* TypedNodes.propose(nodes, add)
      yield* says(nodes, "n2", waits)
    })))
})

describe("states without a majority", () => {
  it.effect.each([{ n1: 1, n2: 2, n3: 3 }, { n1: 1, n2: 2 }])(
    "are an alarm on all nodes, which go on: %j",
    (factors) =>
      seeded(Effect.gen(function*() {
        const nodes = yield* start(factors)
        yield* TypedNodes.propose(nodes, add)
        const all = Object.keys(factors)
        for (const id of all) yield* says(nodes, id, /the states of n1, n2.* differ after entry \d+, and no majority/)

        assert.isTrue(Exit.isSuccess(yield* TypedNodes.propose(nodes, add)))
        yield* TestClock.adjust(5000)
        assert.deepStrictEqual(yield* alarms(nodes), all.map(() => all.join(", ")))
        for (const id of all) assert.isTrue(Exit.isSuccess(yield* total(nodes, id)))
      }))
  )

  it.effect("are found while a member is down, and a witness has no state to compare", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* start({ n1: 1, n2: 2, n3: 1 }, { witnesses: ["n3"] })
      yield* TypedNodes.propose(nodes, add)
      yield* says(nodes, "n1", /the states of n1, n2 differ/)
      const others = yield* start({ m1: 1, m2: 2, m3: 1 })
      yield* others.awaitLeader
      yield* others.stop("m3")
      yield* TypedNodes.propose(others, add)
      yield* says(others, "m1", /the states of m1, m2 differ/)
    })))
})

it.effect("a learner whose state differs waits, and a member that comes back to a quiet cluster is compared, too", () =>
  seeded(Effect.gen(function*() {
    const factors: Record<string, number> = { n1: 1, n2: 1, n3: 1, n4: 2 }
    const nodes = yield* start(factors, { ids: ["n1", "n2", "n3"] })
    yield* TypedNodes.propose(nodes, add)
    yield* nodes.start("n4")
    const { raft } = yield* nodes.awaitLeader
    yield* elapse(raft.changeMembership({ _tag: "AddLearner", member: TestNodes.member("n4") }), 5000)
    yield* TypedNodes.propose(nodes, add)
    yield* says(nodes, "n4", /cannot go on.*the state of n4 differs from that of n1, n2, n3/)

    yield* nodes.stop("n2")
    factors["n2"] = 2
    yield* TypedNodes.propose(nodes, add)
    yield* TestClock.adjust(5000)
    yield* nodes.start("n2")
    yield* TestClock.adjust(15_000)
    assert.match(yield* reasonsOf(nodes, "n2"), /cannot go on.*the state of n2/)
  })))

describe("a new release in a cluster in which nobody writes", () => {
  /** The members have compared their states after the last entry. `upgrade` starts one of them with another handler. */
  const quiet = Effect.gen(function*() {
    const factors: Record<string, number> = { n1: 1, n2: 1, n3: 1 }
    const nodes = yield* start(factors)
    yield* TypedNodes.propose(nodes, add)
    yield* TestClock.adjust(30_000)
    const { id: leader } = yield* nodes.awaitLeader
    const [first = "", second = ""] = Object.keys(factors).filter((id) => id !== leader)
    const upgrade = Effect.fnUntraced(function*(id: string, factor: number) {
      yield* nodes.stop(id)
      factors[id] = factor
      yield* nodes.start(id)
      for (let step = 0; step < 20; step++) yield* TestClock.adjust(100)
    })
    return { nodes, leader, first, second, upgrade }
  })

  it.effect("is compared when the first member starts with it", () =>
    seeded(Effect.gen(function*() {
      const { first, nodes, upgrade } = yield* quiet
      yield* upgrade(first, 2)
      assert.deepStrictEqual(yield* alarms(nodes), [first, first, first])
      assert.match(String(yield* total(nodes, first)), /the state of this node is not that of the others/)
      // It has applied the whole log, so only its state stands in the way of a snapshot.
      assert.isTrue(Exit.isFailure(yield* elapse(nodes.get(first).raft.snapshot, 20_000)))
    })))

  it.effect("outvotes the last member that does not have it", () =>
    seeded(Effect.gen(function*() {
      const { first, leader, nodes, second, upgrade } = yield* quiet
      yield* upgrade(first, 2)
      yield* upgrade(second, 2)
      assert.match(String(yield* total(nodes, leader)), /the state of this node is not that of the others/)
    })))

  it.effect("raises no cleared alarm again when the member goes back", () =>
    seeded(Effect.gen(function*() {
      const { first, nodes, upgrade } = yield* quiet
      yield* upgrade(first, 2)
      yield* nodes.stop(first)
      for (const { raft } of nodes.running()) yield* Effect.provideService(Raft.clearAlarms("state"), Raft.Raft, raft)
      yield* upgrade(first, 1)
      yield* TestClock.adjust(30_000)
      // The member has stored its own alarm.
      assert.deepStrictEqual(yield* alarms(nodes), ["", "", first])
      assert.deepStrictEqual(yield* total(nodes, first), Exit.succeed(1))
    })))

  it.effect("is compared with a member that it reaches only later", () =>
    seeded(Effect.gen(function*() {
      const { first, nodes, second, upgrade } = yield* quiet
      yield* nodes.network.cut(first, second)
      yield* nodes.network.cut(second, first)
      yield* upgrade(first, 2)
      assert.isTrue(Exit.isSuccess(yield* total(nodes, first)))
      yield* nodes.network.heal
      yield* says(nodes, first, /cannot go on after entry/)
      yield* says(nodes, second, new RegExp(`the state of ${first} differs`))
    })))

  it.effect("is compared if it reads a snapshot of the last entry in another way", () =>
    seeded(Effect.gen(function*() {
      let forgetful = ""
      const nodes = yield* start(
        { n1: 1, n2: 1, n3: 1 },
        { machine: (id, machine) => id === forgetful ? { ...machine, restore: Stream.runDrain } : machine }
      )
      yield* TypedNodes.propose(nodes, add)
      yield* TestClock.adjust(30_000)
      forgetful = (yield* nodes.awaitLeader).id === "n1" ? "n2" : "n1"
      assert.isTrue(Exit.isSuccess(yield* elapse(nodes.get(forgetful).raft.snapshot, 5000)))
      yield* nodes.stop(forgetful)
      yield* nodes.start(forgetful)
      yield* says(nodes, forgetful, /cannot go on after entry/)
    })))

  it.effect("costs no more notes once all members have answered", () =>
    seeded(Effect.gen(function*() {
      let sent = 0
      const nodes = yield* start(
        { n1: 1, n2: 1, n3: 1 },
        {
          transport: (_, __, transport) => ({
            join: (self, receive) =>
              Effect.map(transport.join(self, receive), ({ notes = assert.fail("no notes"), ...connection }) => ({
                ...connection,
                notes: { ...notes, send: (to, note) => (sent++, notes.send(to, note)) }
              }))
          })
        }
      )
      yield* TypedNodes.propose(nodes, add)
      yield* TestClock.adjust(30_000)
      const id = (yield* nodes.awaitLeader).id === "n1" ? "n2" : "n1"
      yield* nodes.stop(id)
      yield* nodes.start(id)
      yield* TestClock.adjust(30_000)
      const before = sent
      yield* TestClock.adjust(60_000)
      assert.isAbove(before, 0)
      assert.strictEqual(sent, before)
    })))
})

describe("members whose handlers are right", () => {
  it.effect("never have the alarm, whoever leads, restarts, and restores a snapshot", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* start({ n1: 1, n2: 1, n3: 1 }, { config: { snapshotEntries: 10, entriesKept: 1 } })
      for (let turn = 0; turn < 6; turn++) {
        const id = ["n1", "n2", "n3"][turn % 3] ?? ""
        for (let each = 0; each < 20; each++) yield* TypedNodes.propose(nodes, add)
        yield* nodes.stop(id)
        for (let each = 0; each < 20; each++) yield* TypedNodes.propose(nodes, add)
        yield* nodes.start(id)
        yield* TestClock.adjust(3000)
      }
      assert.deepStrictEqual(yield* alarms(nodes), ["", "", ""])
    })))
})

describe("two services on a node", () => {
  class More extends Replicated.Service<More>()("test/More", {
    state: Schema.Struct({ total: Schema.Int }),
    commands: { Add: Replicated.command({ payload: { amount: Schema.Int } }) },
    queries: {}
  }) {
    static readonly times = (factor: number) =>
      More.toLayer({ total: 0 }, { Add: ({ total }, { amount }) => [{ total: total + factor * amount }, undefined] })
  }
  const both = (factor: number) => (options: Raft.Options) =>
    Replicated.node([Sum.times(1), More.times(factor)], options)
  const retired = (options: Raft.Options) => Replicated.node([Sum.times(1), Replicated.retired("test/More")], options)

  const found = (cluster: Effect.Success<ReturnType<typeof TypedCluster.make>>) =>
    Effect.map(
      Effect.forEach(cluster.rafts(), (raft) => raft.status),
      (all) => all.flatMap(({ alarms = [] }) => alarms.map(({ message }) => message))
    )

  it.effect("are both compared. While one of them is added or retired, and after it, no alarm is false", () =>
    Effect.gen(function*() {
      const cluster = yield* TypedCluster.make({ snapshotEntries: 5, entriesKept: 1 })
      yield* Effect.forEach(TypedCluster.ids, (id) => cluster.start(id, Sum.times(1)))
      const releases: ReadonlyArray<(options: Raft.Options) => ReturnType<Replicated.NodeLayer<Sum>>> = [
        both(1),
        retired
      ]
      for (const release of releases) {
        for (const id of TypedCluster.ids) {
          const sum = Context.get(yield* cluster.start(id, release), Sum)
          for (const amount of [1, -1, 1]) yield* Effect.retry(sum.Add({ amount }), Schedule.spaced("1 second"))
        }
        yield* Effect.sleep("20 seconds")
        assert.deepStrictEqual(yield* found(cluster), [])
      }
    }).pipe(Effect.provide(RunningClock.layer), Effect.scoped))

  it.effect("are both compared: the second one may be the one that differs", () =>
    Effect.gen(function*() {
      const cluster = yield* TypedCluster.make()
      const [services] = yield* Effect.forEach(TypedCluster.ids, (id) => cluster.start(id, both(id === "n3" ? 2 : 1)))
      const more = Context.get(services, More)
      yield* Effect.retry(more.Add({ amount: 1 }), Schedule.spaced("1 second"))
      yield* Effect.sleep("5 seconds")
      assert.include((yield* found(cluster)).join(), "the state of n3 differs from that of n1, n2")
    }).pipe(Effect.provide(RunningClock.layer), Effect.scoped))
})

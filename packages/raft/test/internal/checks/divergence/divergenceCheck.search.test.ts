/** Tests that members detect diverged state, without false alarms. */
import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Option, Schedule, Schema, Stream } from "effect"
import * as Operator from "effect-raft/Operator"
import * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import { Transport } from "effect-raft/Transport"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../../../test/fixtures/TestNodes.ts"
import * as TypedCluster from "../../../clusters/TypedCluster.ts"
import * as TypedNodes from "../../../clusters/TypedNodes.ts"

const { elapse, seeded, until } = TestNodes

class Sum extends Replicated.Service<Sum>()("test/Sum", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ payload: { amount: Schema.Int } }) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly times = (factor: number) =>
    Sum.toLayer(0, { Add: (sum, { amount }) => [sum + factor * amount, undefined], Total: (sum) => sum })
  static readonly throwing = Sum.toLayer(0, { Add: () => assert.fail("no"), Total: (sum) => sum })
}

const add = Sum.encodeCommand("Add", { amount: 1 })

/** Lets a member restart with an edited handler, which the replay check would stop. */
const acceptReplay = Number.MAX_SAFE_INTEGER

/** Starts one node per entry of `factors`. Its handler multiplies amounts by that factor. */
const start = (factors: Readonly<Record<string, number>>, options: TestNodes.Options = {}) =>
  TypedNodes.make((id) => Sum.times(factors[id] ?? 1), { ids: Object.keys(factors), ...options })

const reasonsOf = (nodes: TestNodes.TestNodes, id: string) =>
  Effect.map(nodes.get(id).raft.explain(), ({ reasons }) => reasons.join("\n"))

/** Waits until a node's explanation matches the pattern. */
const awaitReason = (nodes: TestNodes.TestNodes, id: string, pattern: RegExp) =>
  until(Effect.map(reasonsOf(nodes, id), (reasons) => pattern.test(reasons) ? Option.some(reasons) : Option.none()))

const alarms = Effect.fnUntraced(function*(nodes: TestNodes.TestNodes) {
  const all = yield* Effect.forEach(nodes.running(), ({ raft }) => raft.status)
  return all.map(({ alarms }) => alarms.filter(({ kind }) => kind === "state").map(({ about }) => about).join())
})

const total = (nodes: TestNodes.TestNodes, id: string) =>
  elapse(
    nodes.get(id).raft.read({ tag: "Total", payload: {} }, { consistency: "stale", maxAge: Number.POSITIVE_INFINITY }),
    100
  )

const diverged = /is quarantined.*the state of n2 has diverged from n1, n3/

describe("a state that has diverged from the majority", () => {
  it.effect("is detected immediately: its node rejects queries, takes no snapshot and raises an alarm", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* start({ n1: 1, n2: 2, n3: 1 })
      yield* TypedNodes.propose(nodes, add)

      yield* awaitReason(nodes, "n2", diverged)
      yield* TestClock.adjust(1000)

      assert.deepStrictEqual(yield* alarms(nodes), ["n2", "n2", "n2"])
      assert.isTrue(Exit.isSuccess(yield* TypedNodes.propose(nodes, add)))
      assert.match(yield* reasonsOf(nodes, (yield* nodes.awaitLeader).id), /^n2 is blocked after/m)
      const results = yield* Effect.forEach(["n1", "n2", "n3"], (id) => total(nodes, id))
      assert.deepStrictEqual(results.map(Exit.isSuccess), [true, false, true])
      assert.match(String(results[1]), /Busy.*this node's state has diverged from the majority, so it rejects queries/)
      assert.isTrue(Exit.isFailure(yield* elapse(nodes.get("n2").raft.snapshot, 20_000)))
    })))

  it.effect("is detected if a command threw on only one node", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TypedNodes.make((id) => id === "n2" ? Sum.throwing : Sum.times(1))
      yield* TypedNodes.propose(nodes, add)
      yield* awaitReason(nodes, "n2", diverged)
    })))

  it.effect("is detected within three seconds although the previous comparison still lacks a member", () =>
    seeded(Effect.gen(function*() {
      const factors: Record<string, number> = { n1: 1, n2: 1, n3: 1, n4: 1, n5: 1 }
      const nodes = yield* TypedNodes.make((id) =>
        Sum.toLayer(0, {
          Add: (sum, { amount }) => [sum + (factors[id] ?? 1) * amount, undefined],
          Total: (sum) => sum
        }), { ids: Object.keys(factors) })
      const leader = yield* nodes.awaitLeader
      const [down = "", faulty = ""] = Object.keys(factors).filter((id) => id !== leader.id)
      yield* nodes.stop(down)
      yield* TypedNodes.propose(nodes, add)
      yield* TestClock.adjust(3000)
      factors[faulty] = 2
      yield* TypedNodes.propose(nodes, add)
      yield* TestClock.adjust(3000)
      assert.deepStrictEqual(yield* alarms(nodes), [faulty, faulty, faulty, faulty])
    })))

  it.effect("makes its node lose leadership", () =>
    seeded(Effect.gen(function*() {
      const factors: Record<string, number> = { n1: 1, n2: 1, n3: 1 }
      const nodes = yield* start(factors)
      const { id } = yield* nodes.awaitLeader
      yield* nodes.stop(id)
      factors[id] = 2
      yield* nodes.start(id)
      yield* elapse(nodes.get(id).raft.transfer(id), 5000)
      yield* TypedNodes.propose(nodes, add)
      yield* awaitReason(nodes, id, /is quarantined/)
      yield* TestClock.adjust(20_000)
      assert.notStrictEqual((yield* nodes.awaitLeader).id, id)
    })))

  it.effect("is repaired by restarting its node with the correct version, because it took no snapshot", () =>
    seeded(Effect.gen(function*() {
      const factors: Record<string, number> = { n1: 1, n2: 2, n3: 1 }
      const nodes = yield* start(factors)
      yield* TypedNodes.propose(nodes, add)
      yield* awaitReason(nodes, "n2", diverged)
      factors["n2"] = 1
      yield* nodes.stop("n2")
      yield* nodes.start("n2")
      yield* TypedNodes.propose(nodes, add)
      yield* TestClock.adjust(5000)

      assert.notMatch(yield* reasonsOf(nodes, "n2"), /is quarantined/)
      assert.deepStrictEqual(yield* total(nodes, "n2"), Exit.succeed(2))
      yield* Effect.forEach(
        nodes.running(),
        ({ raft }) => Effect.provideService(Raft.clearAlarms("state"), Raft.Raft, raft)
      )
      yield* TypedNodes.propose(nodes, add)
      yield* TestClock.adjust(20_000)
      assert.deepStrictEqual(yield* alarms(nodes), ["", "", ""])
    })))

  it.effect("is detected again after a restart if a snapshot contains it", () =>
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
      // Two members disagree and neither is a majority, so the snapshot is allowed.
      assert.isTrue(Exit.isSuccess(yield* elapse(nodes.get("n2").raft.snapshot, 5000)))
      factors["n2"] = 1
      yield* nodes.stop("n2")
      yield* nodes.start("n2")
      yield* nodes.start("n3")
      yield* TypedNodes.propose(nodes, add)
      yield* awaitReason(nodes, "n2", diverged)
    })))
})

describe("diverged states without a majority", () => {
  it.effect.each([{ n1: 1, n2: 2, n3: 3 }, { n1: 1, n2: 2 }])(
    "raise an alarm on all nodes, which keep running: %j",
    (factors) =>
      seeded(Effect.gen(function*() {
        const nodes = yield* start(factors)
        yield* TypedNodes.propose(nodes, add)
        const all = Object.keys(factors)
        for (const id of all) {
          yield* awaitReason(nodes, id, /the states of n1, n2.* have diverged after entry \d+, and no majority/)
        }

        assert.isTrue(Exit.isSuccess(yield* TypedNodes.propose(nodes, add)))
        yield* TestClock.adjust(5000)
        assert.deepStrictEqual(yield* alarms(nodes), all.map(() => all.join(", ")))
        for (const id of all) assert.isTrue(Exit.isSuccess(yield* total(nodes, id)))
      }))
  )

  it.effect("are detected while a member is down, and a witness has no state to compare", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* start({ n1: 1, n2: 2, n3: 1 }, { witnesses: ["n3"] })
      yield* TypedNodes.propose(nodes, add)
      yield* awaitReason(nodes, "n1", /the states of n1, n2 have diverged/)
      const others = yield* start({ m1: 1, m2: 2, m3: 1 })
      yield* others.awaitLeader
      yield* others.stop("m3")
      yield* TypedNodes.propose(others, add)
      yield* awaitReason(others, "m1", /the states of m1, m2 have diverged/)
    })))
})

it.effect("a diverged learner is blocked, and a member that returns to an idle cluster is also checked", () =>
  seeded(Effect.gen(function*() {
    const factors: Record<string, number> = { n1: 1, n2: 1, n3: 1, n4: 2 }
    const nodes = yield* start(factors, { ids: ["n1", "n2", "n3"], config: { acceptReplay } })
    yield* TypedNodes.propose(nodes, add)
    yield* nodes.start("n4")
    const { raft } = yield* nodes.awaitLeader
    yield* elapse(raft.changeMembership({ _tag: "AddLearner", member: TestNodes.member("n4") }), 5000)
    yield* TypedNodes.propose(nodes, add)
    yield* awaitReason(nodes, "n4", /is quarantined.*the state of n4 has diverged from n1, n2, n3/)

    yield* nodes.stop("n2")
    factors["n2"] = 2
    yield* TypedNodes.propose(nodes, add)
    yield* TestClock.adjust(5000)
    yield* nodes.start("n2")
    yield* TestClock.adjust(15_000)
    assert.match(yield* reasonsOf(nodes, "n2"), /is quarantined.*the state of n2/)
  })))

describe("a new version in an idle cluster", () => {
  /** The members have compared state hashes at the last entry. `upgrade` restarts one with a different handler. */
  const quiet = Effect.gen(function*() {
    const factors: Record<string, number> = { n1: 1, n2: 1, n3: 1 }
    const nodes = yield* start(factors, { config: { acceptReplay } })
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

  it.effect("is checked when the first member starts with it", () =>
    seeded(Effect.gen(function*() {
      const { first, nodes, upgrade } = yield* quiet
      yield* upgrade(first, 2)
      assert.deepStrictEqual(yield* alarms(nodes), [first, first, first])
      assert.match(
        String(yield* total(nodes, first)),
        /this node's state has diverged from the majority, so it rejects queries/
      )
      // It has applied the whole log, so only the divergence prevents a snapshot.
      assert.isTrue(Exit.isFailure(yield* elapse(nodes.get(first).raft.snapshot, 20_000)))
    })))

  it.effect("becomes the majority, so the last member without it counts as diverged", () =>
    seeded(Effect.gen(function*() {
      const { first, leader, nodes, second, upgrade } = yield* quiet
      yield* upgrade(first, 2)
      yield* upgrade(second, 2)
      assert.match(
        String(yield* total(nodes, leader)),
        /this node's state has diverged from the majority, so it rejects queries/
      )
    })))

  it.effect("does not raise a cleared alarm again when the member is rolled back", () =>
    seeded(Effect.gen(function*() {
      const { first, nodes, upgrade } = yield* quiet
      yield* upgrade(first, 2)
      yield* nodes.stop(first)
      for (const { raft } of nodes.running()) yield* Effect.provideService(Raft.clearAlarms("state"), Raft.Raft, raft)
      yield* upgrade(first, 1)
      yield* TestClock.adjust(30_000)
      // The member has persisted its own alarm.
      assert.deepStrictEqual(yield* alarms(nodes), ["", "", first])
      assert.deepStrictEqual(yield* total(nodes, first), Exit.succeed(1))
    })))

  it.effect("is checked against a member that becomes reachable only later", () =>
    seeded(Effect.gen(function*() {
      const { first, nodes, second, upgrade } = yield* quiet
      yield* nodes.network.cut(first, second)
      yield* nodes.network.cut(second, first)
      yield* upgrade(first, 2)
      assert.isTrue(Exit.isSuccess(yield* total(nodes, first)))
      yield* nodes.network.heal
      yield* awaitReason(nodes, first, /is quarantined/)
      yield* awaitReason(nodes, second, new RegExp(`the state of ${first} has diverged`))
    })))

  it.effect("is detected if it restores a snapshot of the last entry differently", () =>
    seeded(Effect.gen(function*() {
      let faulty = ""
      const nodes = yield* start(
        { n1: 1, n2: 1, n3: 1 },
        { machine: (id, machine) => id === faulty ? { ...machine, restore: Stream.runDrain } : machine }
      )
      yield* TypedNodes.propose(nodes, add)
      yield* TestClock.adjust(30_000)
      faulty = (yield* nodes.awaitLeader).id === "n1" ? "n2" : "n1"
      assert.isTrue(Exit.isSuccess(yield* elapse(nodes.get(faulty).raft.snapshot, 5000)))
      yield* nodes.stop(faulty)
      yield* nodes.start(faulty)
      yield* awaitReason(nodes, faulty, /is quarantined/)
    })))

  it.effect("causes no more side-channel messages once all members have responded", () =>
    seeded(Effect.gen(function*() {
      let sent = 0
      const nodes = yield* start(
        { n1: 1, n2: 1, n3: 1 },
        {
          // From level 5, the side channel also carries the members' clocks.
          config: { featureLevel: 4 },
          transport: (_, __, transport) => ({
            join: (self, receive) =>
              Effect.map(
                transport.join(self, receive),
                ({ notes = assert.fail("no side channel"), ...connection }) => ({
                  ...connection,
                  notes: { ...notes, send: (to, note) => (sent++, notes.send(to, note)) }
                })
              )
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

describe("members with identical handlers", () => {
  it.effect("never raise the alarm across leader changes, restarts and snapshot restores", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* start({ n1: 1, n2: 1, n3: 1 }, { config: { snapshotEntries: 10, entriesKept: 1 } })
      for (let round = 0; round < 6; round++) {
        const id = ["n1", "n2", "n3"][round % 3] ?? ""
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
      (all) => all.flatMap(({ alarms }) => alarms.map(({ message }) => message))
    )

  it.effect("raise no false alarm while or after one of them is added or retired", () =>
    Effect.gen(function*() {
      const cluster = yield* TypedCluster.make({ snapshotEntries: 5, entriesKept: 1 })
      yield* Effect.forEach(TypedCluster.ids, (id) => cluster.start(id, Sum.times(1)))
      const versions: ReadonlyArray<(options: Raft.Options) => ReturnType<Replicated.NodeLayer<Sum>>> = [
        both(1),
        retired
      ]
      for (const version of versions) {
        for (const id of TypedCluster.ids) {
          const sum = Context.get(yield* cluster.start(id, version), Sum)
          for (const amount of [1, -1, 1]) yield* Effect.retry(sum.Add({ amount }), Schedule.spaced("1 second"))
        }
        yield* Effect.sleep("20 seconds")
        assert.deepStrictEqual(yield* found(cluster), [])
      }
    }).pipe(Effect.provide(RunningClock.layer), Effect.scoped))

  it.effect("are both checked, so divergence in the second one is detected", () =>
    Effect.gen(function*() {
      const cluster = yield* TypedCluster.make()
      const [services] = yield* Effect.forEach(TypedCluster.ids, (id) => cluster.start(id, both(id === "n3" ? 2 : 1)))
      const more = Context.get(services, More)
      yield* Effect.retry(more.Add({ amount: 1 }), Schedule.spaced("1 second"))
      yield* Effect.sleep("5 seconds")
      assert.include((yield* found(cluster)).join(), "the state of n3 has diverged from n1, n2")
    }).pipe(Effect.provide(RunningClock.layer), Effect.scoped))
})

describe("a lasting divergence", () => {
  it.effect.each([[{ n1: 1, n2: 2, n3: 1 }, "n2"], [{ n1: 1, n2: 2 }, "n1, n2"]] as const)(
    "raises a cleared alarm again without a write: %j",
    ([factors, about]) =>
      seeded(Effect.gen(function*() {
        const nodes = yield* start(factors)
        yield* TypedNodes.propose(nodes, add)
        yield* TestClock.adjust(30_000)
        for (const { raft } of nodes.running()) yield* Effect.provideService(Raft.clearAlarms(), Raft.Raft, raft)
        yield* TestClock.adjust(5000)
        assert.include(yield* alarms(nodes), about)
      }))
  )

  it.effect("is detected within two seconds while a member is down, and stops backups but no replication", () =>
    seeded(Effect.gen(function*() {
      const factors: Record<string, number> = { n1: 1, n2: 1, n3: 1 }
      const nodes = yield* start(factors, { config: { entriesKept: 1 } })
      const { id } = yield* nodes.awaitLeader
      const [absent = "", correct = ""] = Object.keys(factors).filter((other) => other !== id)
      yield* nodes.stop(id)
      factors[id] = 2
      yield* nodes.start(id)
      yield* TestClock.adjust(10_000)
      yield* elapse((yield* nodes.awaitLeader).raft.transfer(id), 5000)
      yield* nodes.stop(absent)
      for (let count = 0; count < 5; count++) yield* TypedNodes.propose(nodes, add)
      yield* TestClock.adjust(2100)
      assert.match(yield* reasonsOf(nodes, correct), /no majority agrees/)

      assert.strictEqual((yield* nodes.awaitLeader).id, id)
      assert.isTrue(Exit.isSuccess(yield* elapse(nodes.get(id).raft.snapshot, 5000)))
      yield* nodes.start(absent)
      yield* TestClock.adjust(30_000)
      assert.deepStrictEqual(yield* total(nodes, correct), Exit.succeed(5))
      assert.deepStrictEqual(yield* total(nodes, absent), Exit.succeed(10))
      assert.match(yield* reasonsOf(nodes, id), /its snapshot is withheld/)
      const operator = yield* Effect.provideService(
        Operator.connect({ members: [TestNodes.member(id)] }),
        Transport,
        Transport.of({ join: nodes.network.join })
      )
      assert.match(String(yield* elapse(operator.node(id).readSnapshot, 5000)), /exports no snapshot/)
    })))
})

/** Tests a slow state machine. Reads wait for it, and a snapshot contains its state at one index. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Exit, Option } from "effect"
import type { StateMachine } from "effect-raft/StateMachine"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../test/fixtures/TestNodes.ts"

const { bytes, elapse, result, seeded, until } = TestNodes

type Machine = StateMachine["Service"]

/** The latency of a command and of a query on one node, in milliseconds. */
interface Latency {
  readonly apply?: number
  readonly read?: number
}

const withLatency = (latencies: Map<string, Latency>) => (id: string, machine: Machine): Machine => ({
  ...machine,
  apply: (commands) =>
    Effect.flatMap(Effect.sleep((latencies.get(id)?.apply ?? 0) * commands.length), () => machine.apply(commands)),
  read: (query, applied) => Effect.andThen(Effect.sleep(latencies.get(id)?.read ?? 0), machine.read(query, applied))
})

/** Runs the effect with a clock that `work` advances, like a computation that blocks the event loop. */
const withWork = <A, E, R>(body: (work: (millis: number) => void) => Effect.Effect<A, E, R>) =>
  TestClock.testClockWith((clock) => {
    let worked = 0
    const busy: Clock.Clock = Object.assign(Object.create(clock), {
      currentTimeMillisUnsafe: () => clock.currentTimeMillisUnsafe() + worked,
      monotonicTimeNanosUnsafe: () => clock.monotonicTimeNanosUnsafe() + BigInt(Math.round(worked * 1_000_000))
    })
    const work = (millis: number) => void (worked += millis)
    return Effect.provideService(body(work), Clock.Clock, busy)
  })

const start = Effect.fnUntraced(function*(config: TestNodes.Options["config"] = {}) {
  const latencies = new Map<string, Latency>()
  const nodes = yield* TestNodes.make({ config, machine: withLatency(latencies) })
  const leader = yield* nodes.awaitLeader
  const other = nodes.running().find(({ id }) => id !== leader.id) ?? assert.fail("there is no other node")
  return { leader, nodes, other, latencies }
})

describe("a slow state machine", () => {
  it.effect("serves a read with all writes that were acknowledged on other nodes", () =>
    seeded(Effect.gen(function*() {
      const { leader, other, latencies } = yield* start()
      latencies.set(other.id, { apply: 300 })
      assert.isTrue(Exit.isSuccess(yield* result(leader.raft.propose(bytes("a")))))
      assert.deepStrictEqual(other.applied, [])

      const read = yield* result(other.raft.read("count", { consistency: "linearizable" }))

      assert.deepStrictEqual(read, Exit.succeed(1))
    })))

  it.effect("receives more entries as soon as it has capacity", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ ids: ["n1"], config: { maxEntriesApplying: 1 } })
      const { applied, raft } = yield* nodes.awaitLeader
      const commands = Array.from({ length: 20 }, (_, i) => `${i}`)

      yield* elapse(Effect.all(commands.map((each) => raft.propose(bytes(each))), { concurrency: "unbounded" }), 1)

      assert.deepStrictEqual(applied, commands)
    })))

  it.effect("receives batches that it can apply quickly, even during log replay", () =>
    seeded(Effect.gen(function*() {
      const sizes: Array<number> = []
      let latency = 0
      const nodes = yield* TestNodes.make({
        ids: ["n1"],
        config: { maxTailBytes: 1000 },
        machine: (_, machine) => ({
          ...machine,
          apply: (commands) => {
            sizes.push(commands.length)
            return Effect.andThen(Effect.sleep(latency * commands.length), machine.apply(commands))
          }
        })
      })
      const words = Array.from({ length: 1000 }, (_, i) => `word ${i}`)
      const { raft } = yield* nodes.awaitLeader
      yield* result(Effect.all(words.map((word) => raft.propose(bytes(word))), { concurrency: "unbounded" }))

      sizes.length = 0
      latency = 3
      yield* nodes.stop("n1")
      yield* nodes.start("n1")
      yield* until(
        Effect.sync(() => nodes.get("n1").applied.length === words.length ? Option.some(true) : Option.none())
      )

      assert.deepStrictEqual(nodes.get("n1").applied, words)
      assert.isAtMost(Math.max(...sizes), 10)
    })))

  it.effect("yields between slow timed changes during a replay, and names a very slow one", () =>
    seeded(withWork(Effect.fnUntraced(function*(work) {
      let [left, cost, inARow, most] = [0, 0, 0, 0]
      const wake = () => {
        most = Math.max(most, ++inARow)
        work(--left === 0 ? 20 * cost : cost)
      }
      const nodes = yield* TestNodes.make({
        ids: ["n1"],
        machine: (_, machine) => (left = 20, { ...machine, due: () => left > 0 ? -left : Infinity, wake })
      })
      const finished = until(Effect.sync(() => left === 0 ? Option.some(true) : Option.none()))
      yield* Effect.andThen(finished, nodes.stop("n1"))

      cost = 40
      most = inARow = 0
      yield* Effect.forkChild(Effect.forever(Effect.sync(() => inARow = 0)))
      yield* Effect.andThen(nodes.start("n1"), finished)

      assert.isAtMost(most, 2)
      const { reasons } = yield* nodes.get("n1").raft.explain()
      assert.match(reasons.join(), /the wake function of the state machine in entry \d+ took 800 ms/)
    }))))

  it.effect("yields every few milliseconds during a long replay, however fast each batch is", () =>
    seeded(withWork(Effect.fnUntraced(function*(work) {
      let sinceYield = 0
      let longest = 0
      const nodes = yield* TestNodes.make({
        ids: ["n1"],
        onApply: () => {
          work(0.1)
          sinceYield += 0.1
          longest = Math.max(longest, sinceYield)
        }
      })
      const words = Array.from({ length: 3000 }, (_, i) => `word ${i}`)
      const { raft } = yield* nodes.awaitLeader
      yield* result(Effect.all(words.map((word) => raft.propose(bytes(word))), { concurrency: "unbounded" }))
      yield* nodes.stop("n1")

      const resetOnYield = Effect.andThen(Effect.yieldNow, Effect.sync(() => void (sinceYield = 0)))
      yield* Effect.forkChild(Effect.forever(resetOnYield))
      sinceYield = 0
      longest = 0
      yield* nodes.start("n1")
      yield* until(
        Effect.sync(() => nodes.get("n1").applied.length === words.length ? Option.some(true) : Option.none())
      )

      assert.isAbove(longest, 1)
      assert.isAtMost(longest, 10)
    }))))

  it.effect("is only as up to date as its last applied entry", () =>
    seeded(Effect.gen(function*() {
      const { leader, other, latencies } = yield* start()
      latencies.set(other.id, { apply: 2000 })
      yield* TestClock.adjust(500)
      const stale = { consistency: "stale", maxAge: 400 } as const
      assert.deepStrictEqual(
        yield* elapse(Effect.exit(other.raft.read("count", stale)), 1),
        Exit.succeed(Exit.succeed(0))
      )
      yield* result(leader.raft.propose(bytes("a")))

      yield* TestClock.adjust(1500)
      const late = yield* elapse(Effect.flip(other.raft.read("count", stale)), 1)
      yield* TestClock.adjust(1000)
      const again = yield* elapse(other.raft.read("count", stale), 1)

      assert.isTrue(Exit.isSuccess(late) && late.value._tag === "NotLeader")
      assert.deepStrictEqual(again, Exit.succeed(1))
    })))

  it.effect("does not serve a lease read after the lease has expired", () =>
    seeded(Effect.gen(function*() {
      const { leader, nodes, latencies } = yield* start()
      yield* TestClock.adjust(500)
      const prompt = yield* elapse(leader.raft.read("count", { consistency: "lease" }), 1)
      assert.deepStrictEqual(prompt, Exit.succeed(0))
      latencies.set(leader.id, { read: 700 })
      yield* nodes.network.isolate(leader.id)

      const read = yield* elapse(Effect.exit(leader.raft.read("count", { consistency: "lease" })), 20_000)

      assert.isTrue(Exit.isSuccess(read) && Exit.isFailure(read.value), JSON.stringify(read))
    })))

  it.effect("is snapshotted at the snapshot's index, whatever it applies meanwhile", () =>
    seeded(Effect.gen(function*() {
      const { leader, nodes, latencies } = yield* start({ snapshotEntries: 10, entriesKept: 2 })
      for (const id of ["n1", "n2", "n3"]) latencies.set(id, { apply: 20 })
      const words = Array.from({ length: 57 }, (_, i) => `word ${i}`)
      const all = Effect.forEach(words, (word) => leader.raft.propose(bytes(word)), { concurrency: "unbounded" })
      assert.isTrue(Exit.isSuccess(yield* result(all)))
      yield* TestClock.adjust(5000)
      for (const { id } of nodes.running()) yield* nodes.stop(id)

      for (const id of ["n1", "n2", "n3"]) yield* nodes.start(id)
      yield* until(Effect.sync(() => {
        const isCaughtUp = nodes.running().every(({ applied }) => applied.length >= words.length)
        return isCaughtUp ? Option.some(true) : Option.none()
      }))

      for (const { applied, disk } of nodes.running()) {
        assert.isAbove(disk.recovered.snapshot?.index ?? 0, 20)
        assert.deepStrictEqual(applied, words)
      }
    })))

  it.effect("is reported in a warning that states whether it blocked the event loop", () =>
    seeded(withWork(Effect.fnUntraced(function*(work) {
      let isAsync = false
      const machine = (_id: string, machine: Machine): Machine => ({
        ...machine,
        apply: (commands) => {
          if (!isAsync) work(1000)
          return Effect.andThen(isAsync ? Effect.sleep(3000) : Effect.void, machine.apply(commands))
        }
      })
      const nodes = yield* TestNodes.make({ machine, config: { requestTimeout: 20_000 } })
      const { raft } = yield* nodes.awaitLeader
      const warningAfter = Effect.fnUntraced(function*(command: string) {
        yield* result(raft.propose(bytes(command)))
        return (yield* raft.explain()).reasons.at(-1) ?? ""
      })
      assert.match(yield* warningAfter("a"), /entry \d+ took \d+ ms and blocked the event loop$/)
      isAsync = true
      assert.match(yield* warningAfter("b"), /entry \d+ took 3\d\d\d ms$/)
    }))))

  it.effect("is not reported as blocking a single node, whose loop is idle while it waits", () =>
    seeded(Effect.gen(function*() {
      const machine = withLatency(new Map([["n1", { apply: 3000 }]]))
      const nodes = yield* TestNodes.make({ ids: ["n1"], machine, config: { requestTimeout: 20_000 } })
      const { raft } = yield* nodes.awaitLeader
      yield* result(raft.propose(bytes("a")))
      assert.match((yield* raft.explain()).reasons.at(-1) ?? "", /entry \d+ took 3\d\d\d ms$/)
    })))
})

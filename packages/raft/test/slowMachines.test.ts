/**
 * Tests a state machine that is slow. Reads wait for it, and a snapshot contains its state at one entry.
 */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Exit, Option } from "effect"
import type { StateMachine } from "effect-raft/StateMachine"
import { TestClock } from "effect/testing"
import * as TestNodes from "./TestNodes.ts"

const { bytes, elapse, result, seeded, until } = TestNodes

type Machine = StateMachine["Service"]

/** How long a command and a query take on each node, in milliseconds. */
interface Pace {
  readonly apply?: number
  readonly read?: number
}

const paced = (paces: Map<string, Pace>) => (id: string, machine: Machine): Machine => ({
  ...machine,
  apply: (commands) =>
    Effect.flatMap(Effect.sleep((paces.get(id)?.apply ?? 0) * commands.length), () => machine.apply(commands)),
  read: (query, applied) => Effect.andThen(Effect.sleep(paces.get(id)?.read ?? 0), machine.read(query, applied))
})

/** Runs the effect with a clock that `work` moves on, as a computation does that holds up the process. */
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
  const paces = new Map<string, Pace>()
  const nodes = yield* TestNodes.make({ config, machine: paced(paces) })
  const leader = yield* nodes.awaitLeader
  const other = nodes.running().find(({ id }) => id !== leader.id) ?? assert.fail("there is nobody else")
  return { leader, nodes, other, paces }
})

describe("a slow state machine", () => {
  it.effect("answers a read with all writes that were acknowledged on other nodes", () =>
    seeded(Effect.gen(function*() {
      const { leader, other, paces } = yield* start()
      paces.set(other.id, { apply: 300 })
      assert.isTrue(Exit.isSuccess(yield* result(leader.raft.propose(bytes("a")))))
      assert.deepStrictEqual(other.applied, [])

      const read = yield* result(other.raft.read("count", { consistency: "linearizable" }))

      assert.deepStrictEqual(read, Exit.succeed(1))
    })))

  it.effect("gets further entries as soon as it has room for them", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make({ ids: ["n1"], config: { maxEntriesApplying: 1 } })
      const { applied, raft } = yield* nodes.awaitLeader
      const commands = Array.from({ length: 20 }, (_, place) => `${place}`)

      yield* elapse(Effect.all(commands.map((each) => raft.propose(bytes(each))), { concurrency: "unbounded" }), 1)

      assert.deepStrictEqual(applied, commands)
    })))

  it.effect("gets as many entries at a time as it can apply quickly, even when a node applies its log again", () =>
    seeded(Effect.gen(function*() {
      const sizes: Array<number> = []
      let pace = 0
      const nodes = yield* TestNodes.make({
        ids: ["n1"],
        config: { maxTailBytes: 1000 },
        machine: (_, machine) => ({
          ...machine,
          apply: (commands) => {
            sizes.push(commands.length)
            return Effect.andThen(Effect.sleep(pace * commands.length), machine.apply(commands))
          }
        })
      })
      const words = Array.from({ length: 1000 }, (_, place) => `word ${place}`)
      const { raft } = yield* nodes.awaitLeader
      yield* result(Effect.all(words.map((word) => raft.propose(bytes(word))), { concurrency: "unbounded" }))

      sizes.length = 0
      pace = 3
      yield* nodes.stop("n1")
      yield* nodes.start("n1")
      yield* until(
        Effect.sync(() => nodes.get("n1").applied.length === words.length ? Option.some(true) : Option.none())
      )

      assert.deepStrictEqual(nodes.get("n1").applied, words)
      assert.isAtMost(Math.max(...sizes), 10)
    })))

  it.effect("lets others run after a few milliseconds, however quickly it applies each piece of a long log", () =>
    seeded(withWork(Effect.fnUntraced(function*(work) {
      let inOneTurn = 0
      let longest = 0
      const nodes = yield* TestNodes.make({
        ids: ["n1"],
        onApply: () => {
          work(0.1)
          inOneTurn += 0.1
          longest = Math.max(longest, inOneTurn)
        }
      })
      const words = Array.from({ length: 3000 }, (_, place) => `word ${place}`)
      const { raft } = yield* nodes.awaitLeader
      yield* result(Effect.all(words.map((word) => raft.propose(bytes(word))), { concurrency: "unbounded" }))
      yield* nodes.stop("n1")

      const nextTurn = Effect.andThen(Effect.yieldNow, Effect.sync(() => void (inOneTurn = 0)))
      yield* Effect.forkChild(Effect.forever(nextTurn))
      inOneTurn = 0
      longest = 0
      yield* nodes.start("n1")
      yield* until(
        Effect.sync(() => nodes.get("n1").applied.length === words.length ? Option.some(true) : Option.none())
      )

      assert.isAbove(longest, 1)
      assert.isAtMost(longest, 10)
    }))))

  it.effect("is only as fresh as the last entry that it has applied", () =>
    seeded(Effect.gen(function*() {
      const { leader, other, paces } = yield* start()
      paces.set(other.id, { apply: 2000 })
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

  it.effect("does not answer a read by lease after the lease has ended", () =>
    seeded(Effect.gen(function*() {
      const { leader, nodes, paces } = yield* start()
      yield* TestClock.adjust(500)
      const prompt = yield* elapse(leader.raft.read("count", { consistency: "lease" }), 1)
      assert.deepStrictEqual(prompt, Exit.succeed(0))
      paces.set(leader.id, { read: 700 })
      yield* nodes.network.isolate(leader.id)

      const read = yield* elapse(Effect.exit(leader.raft.read("count", { consistency: "lease" })), 20_000)

      assert.isTrue(Exit.isSuccess(read) && Exit.isFailure(read.value), JSON.stringify(read))
    })))

  it.effect("is saved as it was at the entry of the snapshot, whatever it applies meanwhile", () =>
    seeded(Effect.gen(function*() {
      const { leader, nodes, paces } = yield* start({ snapshotEntries: 10, entriesKept: 2 })
      for (const id of ["n1", "n2", "n3"]) paces.set(id, { apply: 20 })
      const words = Array.from({ length: 57 }, (_, place) => `word ${place}`)
      const all = Effect.forEach(words, (word) => leader.raft.propose(bytes(word)), { concurrency: "unbounded" })
      assert.isTrue(Exit.isSuccess(yield* result(all)))
      yield* TestClock.adjust(5000)
      for (const { id } of nodes.running()) yield* nodes.stop(id)

      for (const id of ["n1", "n2", "n3"]) yield* nodes.start(id)
      yield* until(Effect.sync(() => {
        const isThere = nodes.running().every(({ applied }) => applied.length >= words.length)
        return isThere ? Option.some(true) : Option.none()
      }))

      for (const { applied, disk } of nodes.running()) {
        assert.isAbove(disk.recovered.snapshot?.index ?? 0, 20)
        assert.deepStrictEqual(applied, words)
      }
    })))

  it.effect("is named in a warning, which says if it has held up its node", () =>
    seeded(withWork(Effect.fnUntraced(function*(work) {
      let isApart = false
      const machine = (_id: string, machine: Machine): Machine => ({
        ...machine,
        apply: (commands) => {
          if (!isApart) work(1000)
          return Effect.andThen(isApart ? Effect.sleep(3000) : Effect.void, machine.apply(commands))
        }
      })
      const nodes = yield* TestNodes.make({ machine, config: { requestTimeout: 20_000 } })
      const { raft } = yield* nodes.awaitLeader
      const warningAfter = Effect.fnUntraced(function*(command: string) {
        yield* result(raft.propose(bytes(command)))
        return (yield* raft.explain()).reasons.at(-1) ?? ""
      })
      assert.match(yield* warningAfter("a"), /entry \d+ took \d+ ms and blocked the event loop$/)
      isApart = true
      assert.match(yield* warningAfter("b"), /entry \d+ took 3\d\d\d ms$/)
    }))))

  it.effect("is not said to hold up a lone node, which makes no turns while it waits", () =>
    seeded(Effect.gen(function*() {
      const machine = paced(new Map([["n1", { apply: 3000 }]]))
      const nodes = yield* TestNodes.make({ ids: ["n1"], machine, config: { requestTimeout: 20_000 } })
      const { raft } = yield* nodes.awaitLeader
      yield* result(raft.propose(bytes("a")))
      assert.match((yield* raft.explain()).reasons.at(-1) ?? "", /entry \d+ took 3\d\d\d ms$/)
    })))
})

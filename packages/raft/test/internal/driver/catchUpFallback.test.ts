/** Whole nodes whose storage fails to read. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { noSnapshots } from "effect-raft/StateMachine"
import { Corrupt, Failed, StorageError } from "effect-raft/Storage"
import { TestClock } from "effect/testing"
import * as Logs from "../../../../../test/fixtures/Logs.ts"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"

const failures = {
  corrupt: Effect.fail(new StorageError({ reason: new Corrupt({ path: "disk", offset: 7, detail: "the cause" }) })),
  failed: Effect.fail(
    new StorageError({ reason: new Failed({ operation: "read", path: "disk", cause: "the cause" }) })
  ),
  defect: Effect.die(new Error("the cause"))
}

type Method = "read" | "readSnapshot"

/** A cluster whose stopped member n3 lacks two commands, which the others have only on disk. */
const make = Effect.fnUntraced(function*(options: TestNodes.Options = {}) {
  const faults = new Map<string, { readonly failure: Effect.Effect<never, StorageError>; left: number }>()
  const seen = { failures: 0, lines: new Array<string>() }
  const unlessFaulty = <A>(id: string, method: Method, read: Effect.Effect<A, StorageError>) => {
    const fault = faults.get(`${id} ${method}`)
    if (fault === undefined || fault.left-- <= 0) return read
    seen.failures++
    return fault.failure
  }
  const nodes = yield* TestNodes.make({
    ...options,
    storage: (id, storage) => ({
      ...storage,
      read: (...range) => unlessFaulty(id, "read", storage.read(...range)),
      readSnapshot: (...range) => unlessFaulty(id, "readSnapshot", storage.readSnapshot(...range))
    })
  })
  const start = (id: string) => Effect.provide(nodes.start(id), Logs.into(seen.lines))
  const catchesUp = (id: string) =>
    nodes.until(Effect.sync(() => Option.liftPredicate(nodes.get(id).applied.join(), (all) => all === "a,b")))
  yield* nodes.awaitLeader
  yield* TestClock.adjust(500)
  yield* nodes.stop("n3")
  const { raft } = yield* nodes.awaitLeader
  for (const command of ["a", "b"]) yield* TestNodes.result(raft.propose(TestNodes.bytes(command)))
  yield* Effect.forEach(["n1", "n2"], nodes.stop)
  yield* Effect.forEach(["n1", "n2"], start)
  const leader = yield* nodes.awaitLeader
  yield* TestClock.adjust(500)
  const fail = (id: string, method: Method, kind: keyof typeof failures, left = Infinity) =>
    void faults.set(`${id} ${method}`, { failure: failures[kind], left })
  const alarms = Effect.map(
    leader.raft.status,
    ({ alarms }) => alarms.map((each) => `${each.kind}: ${each.message}`)
  )
  const rejoin = Effect.andThen(start("n3"), catchesUp("n3"))
  return { ...nodes, alarms, catchesUp, fail, faults, leader, rejoin, seen, start }
})

const withoutSnapshots: TestNodes.Options = { machine: (_, machine) => ({ ...machine, ...noSnapshots }) }

describe("a leader that cannot read its log", () => {
  it.effect.each(["corrupt", "failed", "defect"] as const)(
    "names the cause and sends a snapshot: %s",
    (kind) =>
      Effect.gen(function*() {
        const { alarms, awaitLeader, fail, leader, rejoin, seen } = yield* make()
        fail(leader.id, "read", kind)
        yield* rejoin
        assert.match((yield* alarms).join(), /^disk: n\d could not read its log .*the cause/)
        assert.strictEqual((yield* awaitLeader).id, leader.id)
        assert.strictEqual(seen.failures, kind === "corrupt" ? 1 : 6)
      })
  )

  it.effect("sends its current snapshot if it has no quorum without the member", () =>
    Effect.gen(function*() {
      const { fail, leader, rejoin, stop } = yield* make()
      yield* TestNodes.result(leader.raft.snapshot)
      fail(leader.id, "read", "corrupt")
      yield* stop(leader.id === "n1" ? "n2" : "n1")
      yield* rejoin
      assert.strictEqual((yield* TestNodes.result(leader.raft.propose(TestNodes.bytes("c"))))._tag, "Success")
    }))

  it.effect.each(["take", "read"])("transfers leadership if it cannot %s a snapshot", (verb) =>
    Effect.gen(function*() {
      const { awaitLeader, fail, leader, rejoin } = yield* make(verb === "take" ? withoutSnapshots : {})
      fail(leader.id, "read", "failed")
      fail(leader.id, "readSnapshot", "failed")
      yield* rejoin
      assert.notStrictEqual((yield* awaitLeader).id, leader.id)
    }))

  it.effect("backs off while no member can read, and resumes afterwards", () =>
    Effect.gen(function*() {
      const { catchesUp, fail, faults, leader, seen, start } = yield* make(withoutSnapshots)
      const { term } = yield* leader.raft.status
      for (const id of ["n1", "n2"]) fail(id, "read", "corrupt")
      yield* start("n3")
      yield* TestClock.adjust(25_000)
      assert.isBelow(seen.failures, 14)
      assert.strictEqual((yield* leader.raft.status).term, term + 2)
      faults.clear()
      yield* catchesUp("n3")
    }))
})

describe.each(["read", "readSnapshot"] as const)("a failure of %s", (method) => {
  const prepared = Effect.tap(
    make({ config: { entriesKept: 1 } }),
    ({ leader }) => method === "read" ? Effect.void : TestNodes.result(leader.raft.snapshot)
  )

  it.effect("is logged and retried without an alarm if it passes", () =>
    Effect.gen(function*() {
      const { alarms, fail, leader, rejoin, seen } = yield* prepared
      fail(leader.id, method, "failed", 3)
      yield* rejoin
      assert.deepStrictEqual(yield* alarms, [])
      assert.lengthOf(seen.lines.filter((line) => line.includes("the cause")), 1)
    }))

  it.effect("stops a replaying node only if it lasts", () =>
    Effect.gen(function*() {
      const { catchesUp, fail, get, leader: { id }, start, stop } = yield* prepared
      fail(id, method, "failed", 3)
      yield* Effect.all([stop(id), start(id), catchesUp(id)])
      fail(id, method, "failed")
      yield* Effect.all([stop(id), start(id)])
      const fatal = yield* Effect.flatten(TestNodes.result(get(id).raft.stopped))
      assert.strictEqual(fatal.reason, "Storage")
    }))
})

/** Tests how a failing command affects the nodes that apply it. */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Exit, Option, Schema } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../../../test/fixtures/TestNodes.ts"
import * as TypedNodes from "../../../clusters/TypedNodes.ts"

const { bytes, seeded, until } = TestNodes

const Add = Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int })
const Double = Replicated.command({ payload: {}, success: Schema.Int })
const Fail = Replicated.command({ payload: { how: Schema.String }, success: Schema.Int })
const Total = Replicated.query({ success: Schema.Int })

const deepen = (depth: number): number => 1 + deepen(depth + 1)

class Old extends Replicated.Service<Old>()("test/Totals", {
  state: Schema.Int,
  commands: { Add, Fail },
  queries: { Total }
}) {
  static readonly layer = Old.toLayer(0, {
    Add: (total, { amount }) => [total + amount, total + amount],
    Fail: (total, { how }) => {
      if (how === "stack") return [deepen(0), 0]
      if (how === "throws") throw new TypeError("unhandled case")
      return [total, total]
    },
    Total: (total) => total
  })
}

class New extends Replicated.Service<New>()("test/Totals", {
  state: Schema.Int,
  commands: { Add, Fail, Double },
  queries: { Total }
}) {
  static readonly layer = New.toLayer(0, {
    Add: (total, { amount }) => [total + amount, total + amount],
    Fail: (total) => [total, total],
    Double: (total) => [total * 2, total * 2],
    Total: (total) => total
  })
}

/** `Old` in a wrapper that restores snapshots itself, so that its nodes cannot fetch the state of another member. */
const wrapped: TypedNodes.Version = {
  machine: Effect.map(Old.layer.machine, (machine) => ({ ...machine, restore: (chunks) => machine.restore(chunks) }))
}

const add = (amount: number) => Old.encodeCommand("Add", { amount })
const total = { tag: "Total", payload: {} }

/** Waits until every running node has this total. */
const agree = (nodes: TestNodes.TestNodes, expected: number) =>
  until(Effect.gen(function*() {
    for (const { raft } of nodes.running()) {
      if ((yield* Effect.orDie(raft.read(total, { consistency: "stale" }))) !== expected) return Option.none()
    }
    return Option.some(true)
  }))

describe("a command that throws", () => {
  it.effect("fails its caller and changes nothing; every node logs it and continues, even after a restart", () => {
    const log = TypedNodes.logged()
    return seeded(Effect.gen(function*() {
      const nodes = yield* TypedNodes.make(() => Old.layer)
      yield* TypedNodes.propose(nodes, add(3))

      const exit = yield* TypedNodes.propose(nodes, Old.encodeCommand("Fail", { how: "throws" }))

      assert.isTrue(Exit.isFailure(exit) && Cause.squash(exit.cause) instanceof TypeError)
      assert.deepStrictEqual(yield* TypedNodes.propose(nodes, add(1)), Exit.succeed(4))
      yield* agree(nodes, 4)
      const logged = log.lines.filter((line) => /test\/Totals\.Fail in entry \d+ threw/.test(line))
      assert.strictEqual(logged.length, 3, log.lines.join("\n"))
      const { raft } = yield* nodes.awaitLeader
      assert.match(
        (yield* raft.explain()).reasons.join("; "),
        /test\/Totals\.Fail in entry \d+ threw; .* unhandled case/
      )

      for (const id of ["n1", "n2", "n3"]) yield* nodes.stop(id)
      for (const id of ["n1", "n2", "n3"]) yield* nodes.start(id)
      assert.deepStrictEqual(yield* TypedNodes.propose(nodes, add(1)), Exit.succeed(5))
      yield* agree(nodes, 5)
    })).pipe(Effect.provide(log.layer))
  })

  it.effect("stops the node on a stack overflow, because the stack size differs between nodes", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TypedNodes.make(() => Old.layer, { ids: ["n1"] })

      const exit = yield* TypedNodes.propose(nodes, Old.encodeCommand("Fail", { how: "stack" }))

      assert.isTrue(Exit.isFailure(exit))
      assert.strictEqual((yield* nodes.get("n1").raft.status).stopped?.reason, "StateMachine")
    })))

  it.effect("changes nothing if its bytes are not a command", () =>
    seeded(Effect.gen(function*() {
      const nodes = yield* TypedNodes.make(() => Old.layer)
      const garbage = [bytes("no JSON"), bytes("{}"), bytes("[1,{}]"), Uint8Array.of(0xff, 0xfe), Uint8Array.of()]

      for (const each of garbage) assert.isTrue(Exit.isFailure(yield* TypedNodes.propose(nodes, each)))

      assert.deepStrictEqual(yield* TypedNodes.propose(nodes, add(1)), Exit.succeed(1))
      yield* agree(nodes, 1)
    })))
})

describe("a command that a version does not support", () => {
  it.effect("blocks nodes that cannot fetch the state until they are upgraded, while the cluster continues", () => {
    const log = TypedNodes.logged()
    return seeded(Effect.gen(function*() {
      const versions = new Map<string, TypedNodes.Version>([["n1", New.layer]])
      const nodes = yield* TypedNodes.make((id) => versions.get(id) ?? wrapped)
      yield* TypedNodes.propose(nodes, add(3))
      const leader = yield* nodes.awaitLeader
      if (leader.id !== "n1") yield* TestNodes.result(leader.raft.transfer("n1"))

      assert.deepStrictEqual(yield* TypedNodes.propose(nodes, New.encodeCommand("Double", {})), Exit.succeed(6))
      assert.deepStrictEqual(yield* TypedNodes.propose(nodes, add(1)), Exit.succeed(7))

      const waiting = nodes.get("n2")
      yield* until(
        Effect.map(
          waiting.raft.explain(),
          ({ reasons }) =>
            Option.fromUndefinedOr(
              reasons.find((reason) => /cannot apply entry \d+.*Double/.test(reason))
            )
        )
      )
      assert.strictEqual(yield* waiting.raft.read(total, { consistency: "stale" }), 3)
      assert.strictEqual(log.lines.filter((line) => /cannot apply entry \d+.*no command Double/.test(line)).length, 2)
      for (const id of ["n2", "n3"]) {
        versions.set(id, New.layer)
        yield* nodes.stop(id)
        yield* nodes.start(id)
      }
      yield* agree(nodes, 7)
    })).pipe(Effect.provide(log.layer))
  })
})

describe("a node that waits for a newer version", () => {
  it.effect("continues from a readable snapshot taken after the command", () =>
    seeded(Effect.gen(function*() {
      const config = { snapshotEntries: 20, entriesKept: 5 }
      const nodes = yield* TypedNodes.make((id) => id === "n3" ? wrapped : New.layer, { config })
      const leader = yield* nodes.awaitLeader
      if (leader.id === "n3") yield* TestNodes.result(leader.raft.transfer("n1"))
      yield* TypedNodes.propose(nodes, add(3))
      yield* TypedNodes.propose(nodes, New.encodeCommand("Double", {}))
      yield* TestClock.adjust(1000)
      assert.strictEqual(yield* nodes.get("n3").raft.read(total, { consistency: "stale" }), 3)

      yield* nodes.network.isolate("n3")
      for (let count = 0; count < 50; count++) yield* TypedNodes.propose(nodes, add(1))
      yield* nodes.network.heal
      yield* agree(nodes, 56)
      yield* TypedNodes.propose(nodes, add(1))
      yield* agree(nodes, 57)
    })))

  it.effect.each([{ witnesses: [] }, { witnesses: ["n3"] }])(
    "transfers leadership until a node that is not blocked leads, and logs it: %j",
    (options) => {
      const log = TypedNodes.logged()
      return seeded(Effect.gen(function*() {
        const nodes = yield* TypedNodes.make((id) => id === "n1" ? New.layer : wrapped, options)
        const leader = yield* nodes.awaitLeader
        if (leader.id !== "n1") yield* TestNodes.result(leader.raft.transfer("n1"))
        // The transfer must start before n2 reports that it is blocked.
        yield* nodes.network.cut("n2", "n1")
        yield* TypedNodes.propose(nodes, New.encodeCommand("Double", {}))
        yield* TestClock.adjust(1000)
        yield* TestNodes.result(Effect.andThen(nodes.network.heal, nodes.get("n1").raft.transfer("n2")))
        assert.strictEqual((yield* nodes.awaitLeader).id, "n2")

        yield* until(Effect.map(nodes.awaitLeader, ({ id }) => id === "n1" ? Option.some(id) : Option.none()))
        assert.deepStrictEqual(yield* TypedNodes.propose(nodes, add(1)), Exit.succeed(1))
        yield* TestClock.adjust(10_000)
        assert.strictEqual((yield* nodes.awaitLeader).id, "n1")
        assert.match(
          log.lines.join("\n"),
          /n2 is transferring leadership to n1, because its state machine needs a different application version or a rebuild/
        )
      })).pipe(Effect.provide(log.layer))
    }
  )

  it.effect("stays leader if all other nodes are blocked too", () => {
    const log = TypedNodes.logged()
    return seeded(Effect.gen(function*() {
      let version: TypedNodes.Version = New.layer
      const nodes = yield* TypedNodes.make(() => version)
      yield* TypedNodes.propose(nodes, New.encodeCommand("Double", {}))
      yield* TestClock.adjust(1000)
      version = Old.layer
      for (const id of ["n1", "n2", "n3"]) yield* nodes.stop(id)
      for (const id of ["n1", "n2", "n3"]) yield* nodes.start(id)
      yield* nodes.awaitLeader
      yield* TestClock.adjust(2000)
      const { id, raft } = yield* nodes.awaitLeader
      const { term } = yield* raft.status
      yield* TestClock.adjust(30_000)

      assert.deepInclude(yield* raft.status, { role: "leader", term })
      // It may have attempted one transfer before the others reported that they are blocked too.
      assert.isBelow(log.lines.filter((line) => line.includes(`${id} is transferring leadership`)).length, 2)
    })).pipe(Effect.provide(log.layer))
  })
})

describe("a slow handler", () => {
  it.effect("is reported in the log and by explain, as are a slow query and a slow snapshot", () => {
    const log = TypedNodes.logged()
    return seeded(Effect.gen(function*() {
      let delay = 0
      const nodes = yield* TypedNodes.make(() => Old.layer, {
        ids: ["n1"],
        machine: (_, machine) => ({
          ...machine,
          apply: (commands) => Effect.andThen(Effect.sleep(delay), machine.apply(commands)),
          read: (query, applied) => Effect.andThen(Effect.sleep(delay), machine.read(query, applied)),
          snapshot: Effect.suspend(() => Effect.andThen(Effect.sleep(delay), machine.snapshot))
        })
      })
      yield* TypedNodes.propose(nodes, add(1))
      assert.deepStrictEqual(log.lines, [])

      delay = 700
      yield* TypedNodes.propose(nodes, add(1))
      const { raft } = yield* nodes.awaitLeader
      yield* TestNodes.result(raft.read(total))

      assert.match(log.lines.join("\n"), /test\/Totals\.Add in entry \d+ took 7\d\d ms/)
      // Time that the node spends around the function is not attributed to it.
      assert.match(log.lines.join("\n"), /Totals\.Add in entry \d+ took 7\d\d ms, 0 ms of it in the function itself/)
      assert.match(log.lines.join("\n"), /test\/Totals\.Total took 7\d\d ms/)
      assert.match((yield* raft.explain()).reasons.join("\n"), /s ago test\/Totals\.Total took 7\d\d ms/)
      yield* TestNodes.result(raft.snapshot)
      assert.match(log.lines.join("\n"), /snapshot at entry \d+ took 7\d\d ms/)
    })).pipe(Effect.provide(log.layer))
  })
})

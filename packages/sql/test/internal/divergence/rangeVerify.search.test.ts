import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Logger } from "effect"
import { Unknown } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import * as RangeVerify from "../../../src/internal/divergence/rangeVerify.ts"
import { attributes } from "../../../src/internal/legacy/memberSupport.ts"
import { decode } from "../../../src/internal/protocol/commandCodec.ts"
import { inThread } from "../../../src/internal/workers/calls.ts"
import { OneDatabase } from "../../OneDatabase.ts"

/** Two members whose table has `count` rows of 1 MiB, and one small row that the scan reaches last. */
const twoMembers = (count = 17) => {
  const [own, other] = [new OneDatabase(undefined, 4), new OneDatabase(undefined, 4)]
  const run = (...sql: ReadonlyArray<string>) => [own, other].forEach((each) => each.run(...sql))
  run(
    "CREATE TABLE t (id PRIMARY KEY, v) WITHOUT ROWID",
    `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
      INSERT INTO t SELECT i, zeroblob(1 << 20) FROM n UNION ALL VALUES (0, zeroblob(300000)), (0.5, 'small')`
  )
  const kinds: Array<string> = []
  const peers = [{ id: "n2", attributes }]
  const optionsOf = (afterSecond: Effect.Effect<void, Unknown> = Effect.void): RangeVerify.Options => ({
    call: inThread(own.database),
    maxCommandBytes: 1024,
    awaitTurn: Effect.void,
    raft: {
      status: Effect.succeed({ id: "n1", members: [{ id: "n1" }, { id: "n2" }] }),
      peers: Effect.succeed(peers),
      propose: (bytes) =>
        Effect.suspend(() => {
          const command = typeof bytes === "string" ? undefined : decode(bytes)
          assert(command !== undefined && "kind" in command)
          other.apply(command)
          return Effect.as(kinds.push(command.kind) === 2 ? afterSecond : Effect.void, own.apply(command)[0])
        })
    }
  })
  const areEqual = () => own.database.outcomeHash() === other.database.outcomeHash()
  return { own, other, run, kinds, peers, optionsOf, areEqual }
}

it.effect("a large database is scanned in ranges, and a range with a lost reply is repeated", () =>
  Effect.gen(function*() {
    const { areEqual, kinds, optionsOf } = twoMembers()
    const scan = yield* Effect.forkChild(RangeVerify.verify(optionsOf(new Unknown({ position: undefined }))))
    yield* TestClock.adjust(1000)
    assert.isTrue(yield* Fiber.join(scan))
    assert.deepStrictEqual(kinds, Array(6).fill("verifyRange"))
    assert.isTrue(areEqual())
  }))

it.effect.each(
  [
    ["a write", ["DELETE FROM t WHERE id = 10"]],
    ["a rename", ["ALTER TABLE t RENAME TO a"]],
    ["a table copy", [
      "CREATE TABLE a (id PRIMARY KEY, v) WITHOUT ROWID",
      "INSERT INTO a SELECT 100 - id, v FROM t",
      "DROP TABLE t",
      "ALTER TABLE a RENAME TO t"
    ]]
  ] as const
)("a wrong row is detected despite %s during the scan", ([, statements]) =>
  Effect.gen(function*() {
    const { areEqual, optionsOf, other, own, run } = twoMembers()
    // Samples read only the size of these values.
    own.run("UPDATE t SET v = printf('%.*c', 20000, 'a') WHERE id = 0.5")
    other.run("UPDATE t SET v = printf('%.*c', 20000, 'b') WHERE id = 0.5")
    const change = Effect.sync(() => {
      run(...statements)
      assert.isTrue(areEqual())
    })
    assert.isTrue(yield* RangeVerify.verify(optionsOf(change)))
    assert.isFalse(areEqual())
  }))

it.effect("no range is proposed while a member may lack the command", () =>
  Effect.gen(function*() {
    const { kinds, optionsOf, peers } = twoMembers()
    assert.strictEqual(yield* RangeVerify.plan(optionsOf()), "run")
    Object.assign(peers[0]!, { attributes: {} })
    assert.strictEqual(yield* RangeVerify.plan(optionsOf()), "skip")
    assert.isTrue(yield* RangeVerify.verify(optionsOf()))
    peers.pop()
    assert.strictEqual(yield* RangeVerify.plan(optionsOf()), "wait")
    assert.deepStrictEqual(kinds, ["verify"])
  }))

it.effect("a small database is verified by one command, which every member supports", () =>
  Effect.gen(function*() {
    const { kinds, optionsOf, peers } = twoMembers(1)
    assert.isTrue(yield* RangeVerify.verify(optionsOf()))
    assert.deepStrictEqual(kinds, ["verify"])
    peers.pop()
    assert.strictEqual(yield* RangeVerify.plan(optionsOf()), "run")
  }))

it.effect.each([1, 17])("a comparison that waits for a reservation or a member is logged once: %s MiB", (size) => {
  const lines: Array<unknown> = []
  return Effect.gen(function*() {
    const { optionsOf, peers } = twoMembers(size)
    const plan = RangeVerify.logPostponed(
      RangeVerify.plan({ ...optionsOf(), awaitTurn: size === 1 ? Effect.never : Effect.void })
    )
    yield* plan
    yield* TestClock.adjust(5000)
    assert.isEmpty(lines)
    peers.pop()
    yield* Effect.forkChild(Effect.all([plan, plan]))
    yield* TestClock.adjust(5000)
    assert.lengthOf(lines, 1)
  }).pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(message))])))
})

import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { Unknown } from "effect-raft/RaftError"
import { TestClock } from "effect/testing"
import * as RangeVerify from "../../../../src/internal/member/divergence/rangeVerify.ts"
import { decode } from "../../../../src/internal/statements/protocol/commandCodec.ts"
import { inThread } from "../../../../src/internal/workers/calls.ts"
import { OneDatabase } from "../../../OneDatabase.ts"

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
  const optionsOf = (afterSecond: Effect.Effect<void, Unknown> = Effect.void): RangeVerify.Options => ({
    call: inThread(own.database),
    maxCommandBytes: 1024,
    awaitTurn: Effect.void,
    raft: {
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
  return { own, other, run, kinds, optionsOf, areEqual }
}

it.effect("a large database is scanned in ranges, and a range with a lost reply is repeated", () =>
  Effect.gen(function*() {
    const { areEqual, kinds, optionsOf } = twoMembers()
    const scan = yield* Effect.forkChild(RangeVerify.verify(optionsOf(new Unknown({ position: undefined }))))
    yield* TestClock.adjust(1000)
    yield* Fiber.join(scan)
    assert.deepStrictEqual(kinds, Array(11).fill("verifyRange"))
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
    yield* RangeVerify.verify(optionsOf(change))
    assert.isFalse(areEqual())
  }))

it.effect("a small database is scanned in ranges too", () =>
  Effect.gen(function*() {
    const { kinds, optionsOf } = twoMembers(5)
    yield* RangeVerify.verify(optionsOf())
    assert.deepStrictEqual(kinds, Array(4).fill("verifyRange"))
  }))

it.effect("a member without tables detects another member's table", () =>
  Effect.gen(function*() {
    const { areEqual, optionsOf, other, own } = twoMembers(1)
    own.run("DROP TABLE t")
    other.run("DROP TABLE IF EXISTS u")
    assert.isTrue(areEqual())
    yield* RangeVerify.verify(optionsOf())
    assert.isFalse(areEqual())
  }))

it.effect("a scan leaves half of the time to an overloaded cluster", () =>
  Effect.gen(function*() {
    const { kinds, optionsOf } = twoMembers(5)
    const scan = yield* Effect.forkChild(RangeVerify.verify(optionsOf(Effect.sleep(1000))))
    yield* TestClock.adjust(1900)
    assert.lengthOf(kinds, 2)
    yield* TestClock.adjust(100)
    yield* Fiber.join(scan)
  }))

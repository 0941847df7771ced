import { assert, it } from "@effect/vitest"
import { Array, Effect, Schema } from "effect"
import { PersistedQueue } from "effect/persistence"
import { SqlClient } from "effect/sql"
import { transactionOf } from "../../../../src/internal/client/connection/connection.ts"
import { member, offer, query, stored, trigger } from "./Jobs.ts"

const offerAll = (from: number, to: number) => Effect.forEach(Array.range(from, to), offer)
const inTransaction = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.flatMap(SqlClient.SqlClient, (sql) => sql.withTransaction(effect))

it.effect("merged offers keep their order, are visible to their transaction, and roll back with a nested one", () =>
  Effect.gen(function*() {
    yield* inTransaction(Effect.gen(function*() {
      yield* offerAll(1, 20)
      yield* Effect.ignore(inTransaction(Effect.andThen(offerAll(-20, -1), Effect.fail("no"))))
      yield* offerAll(21, 40)
      assert.deepStrictEqual(yield* stored, Array.range(1, 40))
      yield* offerAll(41, 1500)
      const current = yield* Effect.serviceOption((yield* SqlClient.SqlClient).transactionService)
      assert(current._tag === "Some")
      assert.isBelow(transactionOf(current.value[0])!.state.steps.length, 60)
    }))
    assert.deepStrictEqual(yield* stored, Array.range(1, 1500))
  }).pipe(Effect.provide(member)))

it.effect.each([
  ["a trigger", trigger("ABORT")],
  ["an index", "CREATE INDEX no ON effect_queue (json(iif(element = '20', '{', '1')))"],
  ["a constraint", "ALTER TABLE effect_queue ADD extra CHECK (json(iif(element = '20', '{', '1')))"]
])("a transaction can catch the error of an offer that %s rejects", ([, rule = ""]) =>
  Effect.gen(function*() {
    const rest = Effect.all([offerAll(11, 19), Effect.flip(offer(20)), offer(21)])
    yield* inTransaction(Effect.all([offerAll(1, 10), query(rule), rest]))
    assert.deepStrictEqual(yield* stored, [...Array.range(1, 19), 21])
  }).pipe(Effect.provide(member)))

it.effect("a transaction can catch the error of the offer that exceeds its size limit", () =>
  Effect.gen(function*() {
    const texts = yield* PersistedQueue.make({ name: "texts", schema: Schema.String })
    let count = 0
    yield* inTransaction(Effect.flip(Effect.forever(Effect.map(texts.offer("€".repeat(12_000)), () => count++))))
    assert.isAbove(count, 10)
    assert.deepStrictEqual(yield* query("SELECT count(*) FROM effect_queue"), [[count]])
  }).pipe(Effect.provide(member)))

import { assert, it } from "@effect/vitest"
import { Array, Effect, Schema } from "effect"
import { PersistedQueue } from "effect/persistence"
import { SqlClient, Statement } from "effect/sql"
import { transactionOf } from "../../../../src/internal/client/connection/connection.ts"
import { member, offer, query, queue, queueOf, stored, trigger } from "./Jobs.ts"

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

it.effect("a long series stores each ID as a single offer does, and drops duplicates", () =>
  Effect.gen(function*() {
    const [jobs, ids] = [yield* queue, ["007", "7", "null", "[1]", "\"'\\", "é😀", "a\0b", "a\0c", "\ud800", "\n"]]
    const offerIds = (first: number) => Effect.forEach(ids, (id, at) => jobs.offer(first + at, { id }))
    yield* inTransaction(Effect.all([offerAll(1, 10), offerIds(11), offerIds(100)]))
    yield* offerIds(200)
    assert.deepStrictEqual(yield* stored, Array.range(1, 20))
  }).pipe(Effect.provide(member)))

it.effect("each job of a long series keeps its queue and its delay", () =>
  Effect.gen(function*() {
    const [jobs, others] = [yield* queue, yield* queueOf("others")]
    yield* inTransaction(
      Effect.all([offerAll(1, 12), others.offer(0), offerAll(13, 24), jobs.offer(26, { delay: 5000 }), offer(25)])
    )
    const due = [others, ...Array.replicate(jobs, 25)].map(({ take }) => take(Effect.succeed))
    assert.deepStrictEqual(yield* Effect.timeout(Effect.all(due), 500), Array.range(0, 25))
    yield* Effect.flip(Effect.timeout(jobs.take(Effect.succeed), 3000))
    assert.strictEqual(yield* Effect.timeout(jobs.take(Effect.succeed), 4000), 26)
  }).pipe(Effect.provide(member)))

it.effect("a transaction can catch the error of a trigger that a nested rollback has restored", () =>
  Effect.gen(function*() {
    yield* query(trigger("ABORT"))
    const undone = inTransaction(Effect.all([query("DROP TRIGGER no"), offerAll(1, 12), Effect.fail("no")]))
    yield* inTransaction(Effect.all([Effect.flip(undone), Effect.flip(offer(20)), offer(21)]))
    assert.deepStrictEqual(yield* stored, [21])
  }).pipe(Effect.provide(member)))

it.effect("a transformer sees each offer of a long series", () =>
  Effect.gen(function*() {
    const params: Array<unknown> = []
    yield* Effect.provideService(
      inTransaction(offerAll(1, 20)),
      Statement.CurrentTransformer,
      (each) => Effect.as(Effect.sync(() => params.push(...each.compile()[1])), each)
    )
    assert.includeMembers(params, Array.range(1, 20).map(String))
  }).pipe(Effect.provide(member)))

it.effect("an offer fails if the transaction of its series has ended", () =>
  Effect.gen(function*() {
    const ended = yield* inTransaction(Effect.andThen(offerAll(1, 12), Effect.context<never>()))
    yield* Effect.flip(Effect.provide(offer(13), ended))
    assert.deepStrictEqual(yield* stored, Array.range(1, 12))
  }).pipe(Effect.provide(member)))

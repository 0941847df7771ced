/** A command is applied promptly if a subscriber may observe it, and otherwise with the next call. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"
import * as Reactivity from "effect/reactivity/Reactivity"
import { TestClock } from "effect/testing"
import { ChangeFeed } from "../../../../../src/internal/member/remote/changeFeed.ts"
import * as ObservedTables from "../../../../../src/internal/member/replica/changes/observedTables.ts"
import { encodeV2 } from "../../../../../src/internal/statements/protocol/commandCodec.ts"
import { ApplyPipeline } from "../../../../../src/internal/workers/applyPipeline.ts"
import { inThread } from "../../../../../src/internal/workers/calls.ts"
import { command, OneDatabase, request } from "../../../../OneDatabase.ts"

const start = Effect.gen(function*() {
  const one = new OneDatabase(undefined, 5)
  one.run(
    ...["orders", "effect_queue", "Users", `"Ä ""b"""`].map((name) => `CREATE TABLE ${name} (id INTEGER PRIMARY KEY)`),
    "CREATE TABLE posts (author REFERENCES [users] ON DELETE CASCADE)",
    "CREATE VIEW recent AS SELECT * FROM posts",
    "CREATE TRIGGER notify AFTER DELETE ON posts BEGIN INSERT INTO Effect_Queue VALUES (NULL); END"
  )
  const pipeline = new ApplyPipeline((batch, resume) => resume({ id: 0, value: one.database.apply(batch) }))
  const [reactivity, feed] = [yield* Reactivity.make, new ChangeFeed("feed")]
  const observed = yield* ObservedTables.make(pipeline, inThread(one.database), reactivity, feed)
  yield* Effect.forkScoped(pipeline.run)
  let index = one.database.applied
  const isPrompt = Effect.fnUntraced(function*(sql: string) {
    const entry = { position: { term: 1, index: ++index }, payload: encodeV2(command(request(sql))) }
    assert.lengthOf(pipeline.send([entry], ({ hasChangedSchema }) => hasChangedSchema && observed.onSchemaChange()), 1)
    yield* TestClock.adjust(20)
    return pipeline.isEmpty
  })
  return { feed, isPrompt, pipeline, reactivity }
})

const order = "INSERT INTO orders VALUES (NULL)"

it.effect.each([
  ["effect_queue", "INSERT INTO EFFECT_QUEUE VALUES (1)"],
  ["effect_queue", "DELETE FROM users"],
  ["Recent", "DELETE FROM users"],
  [`Ä "b"`, `DELETE FROM "Ä ""b"""`]
])("a subscriber of %s delays only the writes that cannot reach it", ([key, sql = ""]) =>
  Effect.gen(function*() {
    const { isPrompt, reactivity } = yield* start
    yield* reactivity.query([key], Effect.void)
    // The first command arrives before the schema is loaded.
    assert.deepStrictEqual(yield* Effect.forEach([order, order, sql, order], isPrompt), [true, false, true, false])
  }))

it.effect("a new trigger makes the writes to its table prompt", () =>
  Effect.gen(function*() {
    const { isPrompt, reactivity } = yield* start
    yield* reactivity.query({ effect_queue: [1] }, Effect.void)
    const trigger = "CREATE TRIGGER ship AFTER INSERT ON orders BEGIN DELETE FROM posts; END"
    const all = yield* Effect.forEach([order, order, trigger, order, order], isPrompt)
    assert.deepStrictEqual(all, [true, false, true, true, true])
  }))

it.effect("writes are prompt until the last subscription ends", () =>
  Effect.gen(function*() {
    const { isPrompt, reactivity } = yield* start
    assert.isFalse(yield* isPrompt(order))
    const cancel = reactivity.registerUnsafe(["orders"], () => {})
    assert.isTrue(yield* isPrompt(order))
    const stream = yield* Effect.forkChild(Stream.runDrain(reactivity.stream(["orders"], Effect.void)))
    yield* TestClock.adjust(1)
    cancel()
    cancel()
    assert.isTrue(yield* isPrompt(order))
    yield* Fiber.interrupt(stream)
    assert.isFalse(yield* isPrompt(order))
  }))

it.effect("a remote client's poll gets the buffered writes and the next one", () =>
  Effect.gen(function*() {
    const { feed, isPrompt, pipeline } = yield* start
    assert.isFalse(yield* isPrompt(order))
    const { cursor } = yield* feed.poll("")
    assert.isTrue(pipeline.isEmpty)
    yield* Effect.forkChild(feed.poll(cursor))
    yield* TestClock.adjust(1)
    assert.isTrue(yield* isPrompt(order))
  }))

it.effect.each([
  "CREATE TRIGGER ship AFTER INSERT ON orders BEGIN DELETE FROM posts; END",
  "alter table orders add total",
  "/* unused */ Drop\nVIEW recent"
])(
  "a schema change is prompt without a subscriber, so that later writes get a new trial: %j",
  (sql) =>
    Effect.gen(function*() {
      const { isPrompt } = yield* start
      const all = yield* Effect.forEach([sql, `${order} RETURNING id AS created_at`], isPrompt)
      assert.deepStrictEqual(all, [true, false])
    })
)

import { RaftNode } from "@effect-raft/node"
import { assert, describe, it } from "@effect/vitest"
import { Clock, DateTime, Effect, Random, Schema } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import { randomUUID } from "node:crypto"
import { logged } from "../../../clusters/TypedNodes.ts"

const defaulting = (value: Effect.Effect<number>) => Schema.Finite.pipe(Schema.withConstructorDefault(value))

class Row extends Schema.Class<Row>("app/Row")({ title: Schema.String, at: defaulting(Clock.currentTimeMillis) }) {}
class Missing extends Schema.Class<Missing>("Missing")({ title: Schema.String }) {}
const Draw = Schema.TaggedStruct("Draw", {
  prize: Schema.Int,
  tags: Schema.Array(Schema.String).pipe(Schema.withConstructorDefault(Effect.sync(() => []))),
  luck: defaulting(Random.next),
  seen: defaulting(Effect.sync(() => Date.now()))
})

class Lots extends Replicated.Service<Lots>()("app/Lots", {
  state: Schema.Struct({ rows: Schema.Array(Row), draws: Schema.Array(Draw) }),
  commands: {
    Add: Replicated.command({ payload: { title: Schema.String }, success: Schema.Unknown }),
    Put: Replicated.command({ payload: Row.fields })
  },
  queries: {}
}) {}

type Add = Parameters<typeof Lots.toLayer>[1]["Add"]
type Options = Parameters<typeof Lots.toLayer>[2]

const layerOf = (Add: Add, options?: Options) =>
  Lots.toLayer(
    { rows: [], draws: [] },
    { Add, Put: (state, row) => [{ ...state, rows: [new Row(row)] }, undefined] },
    options
  )

const warningsOf = Effect.fnUntraced(function*(add: Add, options?: Options) {
  const log = logged()
  yield* Lots.use((lots) => Effect.replicateEffect(lots.Put({ title: "a" }), 2)).pipe(
    Effect.andThen(TestClock.adjust("1 second")),
    Effect.provide(RaftNode.layerMemory([layerOf(add, options)])),
    Effect.scoped,
    Effect.provide(log.layer)
  )
  return log.lines
})

const assertOnly = (expected: string) => (lines: ReadonlyArray<string>) => {
  assert.lengthOf(lines, 1)
  assert.include(lines[0], expected)
}

describe("a handler on layerMemory", () => {
  it.effect.each<{ expected: string; add: Add }>([
    { expected: "calls Date.now", add: (state) => [state, Date.now() / 2 / 3] },
    { expected: "calls Math.random", add: (state) => [state, `it's ${`//${Math.random()}`}`] },
    { expected: "calls new Date()", add: (state) => [state, new Date()] },
    { expected: "calls randomUUID", add: (state) => [state, randomUUID()] },
    { expected: "calls nowUnsafe", add: (state) => [state, DateTime.nowUnsafe()] },
    { expected: "omits the field at", add: (state, { title }) => [state, new Row({ title })] },
    { expected: "omits the field at", add: (state, lot) => [state, Row.make(lot)] },
    { expected: "omits the field luck", add: (state) => [state, Draw.make({ prize: 1, seen: 1 })] },
    { expected: "omits the field seen", add: (state) => [state, Draw.make({ prize: 1, luck: 1 })] }
  ])(
    "is reported if it $expected (%#)",
    ({ add, expected }) => Effect.map(warningsOf(add), assertOnly(`app/Lots.Add ${expected}`))
  )

  it.effect("is not reported for text, given dates, given fields or a payload's defaults", () =>
    Effect.map(
      warningsOf((state, lot, _, now) => [state, [
        // Don't call Date.now() here.
        [
          new Date(now),
          new Date("2027-01-01"),
          /* Math.random() */ "Date.now()",
          `${now} Date.now()`,
          /["/]Date.now()/
        ],
        [new Row({ ...lot, at: now }), new Missing(lot), Draw.make({ prize: 1, luck: 1, seen: now })],
        state.draws.map((draw) => Draw.make({ ...draw, prize: 2 }))
      ]]),
      (lines) => assert.deepStrictEqual(lines, [])
    ))
})

it.effect("a handler's source is not searched on other nodes", () => {
  const log = logged()
  const { machine } = layerOf((state) => [state, Date.now()])
  return Effect.map(Effect.provide(machine, log.layer), () => assert.deepStrictEqual(log.lines, []))
})

describe("due and onDue", () => {
  const add: Add = (state) => [state, 0]
  const onDue = <State>(state: State) => state
  const due = () => Date.UTC(2027, 5)

  it.effect.each<{ expected: string; options: Options }>([
    { expected: "app/Lots has `due` without `onDue`", options: { due: () => Infinity } },
    { expected: "app/Lots has `onDue` without `due`", options: { onDue } },
    { expected: "looks like the date 2027-06-01", options: { due, onDue } }
  ])("warn once: $expected", ({ expected, options }) => Effect.map(warningsOf(add, options), assertOnly(expected)))

  it.effect.each<Options>([
    { due, onDue, time: "date" },
    { due: () => Number.MAX_SAFE_INTEGER, onDue },
    { due: () => 10 * 365 * 86_400_000, onDue }
  ])(
    "accept a date service, never, and ten years (%#)",
    (options) => Effect.map(warningsOf(add, options), (lines) => assert.deepStrictEqual(lines, []))
  )
})

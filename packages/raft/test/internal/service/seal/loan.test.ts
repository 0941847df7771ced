import { assert, describe, it } from "@effect/vitest"
import { Cause, Chunk, Effect, HashMap, HashSet, Option, Schema, SchemaTransformation } from "effect"
import { SortedMap, Table } from "effect-raft"
import * as SealedHandlers from "effect-raft/integration/SealedHandlers"
import { Loan } from "../../../../src/internal/service/seal/loan/loan.ts"
import { Overdrawn, type Terms } from "../../../../src/internal/service/seal/loan/tracker.ts"
import { delta } from "../../../../src/internal/state/delta/stateDelta.ts"
import { defectOf, scenario } from "./Scripted.ts"

/** Assigns as lodash does. The body of a `Function` is in sloppy mode, and skips a frozen field without an error. */
const bump = new Function("box", "box.n++") as (box: unknown) => void

const Box = Schema.Struct({ n: Schema.Int })
const box = () => ({ n: 0 })
const range = (length: number) => Array.from({ length }, (_, id) => id)
const boxes = (length: number) => range(length).map((id) => [id, box()] as const)
const Boxes = Table.schema(Schema.Int, Box, { indexes: { byN: ({ n }) => [n] } })

class Holder extends Schema.Class<Holder>("Holder")({ box: Box }) {}

class Counter {
  #n: number
  constructor(n: number) {
    this.#n = n
  }
  get n() {
    return this.#n
  }
  set n(n) {
    this.#n = n
  }
}
const CounterFromInt = Schema.Int.pipe(Schema.decodeTo(
  Schema.instanceOf(Counter),
  SchemaTransformation.transform({ decode: (n) => new Counter(n), encode: ({ n }) => n })
))

const place = <S>(state: Schema.Codec<S, unknown>, initial: NoInfer<S>, find: (state: S) => unknown) => ({
  state: state as Schema.Codec<unknown, unknown>,
  initial: initial as unknown,
  find: find as (state: unknown) => unknown
})

const places = {
  "a struct": place(Box, box(), (state) => state),
  "a record": place(Schema.Record(Schema.String, Box), { a: box() }, ({ a }) => a),
  "an array": place(Schema.Array(Box), range(20_000).map(box), (all) => all.at(-1)),
  "a Map": place(Schema.ReadonlyMap(Schema.Int, Box), new Map(boxes(2)), (map) => map.get(1)),
  "a Set": place(Schema.ReadonlySet(Box), new Set([box()]), ([first]) => first),
  "a class": place(Holder, new Holder({ box: box() }), (holder) => holder.box),
  "an unknown class": place(CounterFromInt, new Counter(0), (counter) => counter),
  "an encoded Option": place(Schema.OptionFromNullOr(Box), Option.some(box()), Option.getOrThrow),
  "a Chunk": place(Schema.Chunk(Box), Chunk.of(box()), Chunk.headUnsafe),
  "Schema.Any": place(Schema.Any, { all: [box()] }, ({ all }) => all[0]),
  "a JSON string": place(Schema.fromJsonString(Box), box(), (state) => state),
  "a HashSet": place(Schema.HashSet(Box), HashSet.make(box()), ([first]) => first),
  "a HashMap": place(Schema.HashMap(Schema.Int, Box), HashMap.fromIterable(boxes(3000)), HashMap.getUnsafe(2999)),
  "a table": place(Boxes, Table.fromIterable(Boxes, boxes(3000)), (rows) => Option.getOrThrow(Table.get(rows, 2999))),
  "a scan": place(
    SortedMap.schema(Schema.Int, Box),
    SortedMap.fromIterable(boxes(3000)),
    (rows) => [...rows].at(-1)?.[1]
  )
}

const terms: Terms = { allowance: 100_000, frozen: "none" }

it.each(Object.entries(places))("a loan notices a write within %s, and protects the original", (_, each) => {
  const loan = new Loan(each.state.ast, each.initial, terms)
  loan.run(each.find)
  assert.deepStrictEqual([loan.findChange(), delta(each.initial, loan.state)], [undefined, 0])
  loan.run((state) => bump(each.find(state)))
  assert.isString(loan.findChange())
  assert.strictEqual(Object(each.find(each.initial)).n, 0)
})

it("an update of a table and its diff copy only the row that was read", () => {
  const loan = new Loan(Boxes.ast, places["a table"].initial, { allowance: 1, frozen: "none" })
  const update = (rows: unknown) => Table.set(rows as typeof Boxes.Type, 1500, { n: 1 })
  const { initial } = places["a table"]
  assert.strictEqual(delta(loan.state, loan.run(update)), delta(initial, update(initial)))
  loan.assertSound()
})

it("beyond its allowance, a loan shares only what is frozen", () => {
  const State = Schema.Struct({ many: Schema.Array(Box), few: Schema.Array(Box), bytes: Schema.Uint8Array })
  const state = { many: range(100).map(box), few: [box()], bytes: new Uint8Array(1) }
  const lend = (value: typeof State.Type, frozen: Terms["frozen"]) =>
    new Loan(State.ast, value, { allowance: 10, frozen }).state as typeof State.Type
  const { bytes, few, many } = lend(state, "bySchema")
  assert.deepStrictEqual([many === state.many, few === state.few, bytes === state.bytes], [true, false, false])
  assert.throws(() => lend(state, "none"), Overdrawn)
  assert.throws(() => lend({ ...state, bytes: new Uint8Array(100_000) }, "bySchema"), Overdrawn)
})

describe("a silent write is refused", () => {
  it.effect.each(["a class", "a table"] as const)("within %s", (name) => {
    const { find, initial, state } = places[name]
    return scenario({
      state,
      initial,
      run: (current, n) => [(n > 0 && bump(find(current)), current), 0]
    }, function*({ run }) {
      yield* run(0)
      const found = SealedHandlers.find(Cause.squash(yield* Effect.flip(Effect.sandbox(run(1)))))
      assert.strictEqual(found?.mistake, "ChangesInPlace")
      assert.include(found?.message, `app/Script.Run changes its state in place: it has changed the field "n"`)
    })
  })

  it.effect("in onDue", () =>
    scenario({
      state: Schema.Struct({ at: Schema.NullOr(Schema.Int), box: Box }),
      initial: { at: null, box: box() },
      run: (state, at) => [{ ...state, at }, 0],
      timers: { due: ({ at }) => at ?? Infinity, onDue: (state) => (bump(state.box), { ...state, at: null }) }
    }, function*({ run }) {
      assert.include(yield* defectOf(run(5000)), "onDue, which app/Script.Run schedules, changes its state in place")
    }))
})

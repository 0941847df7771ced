import { assert, describe, it } from "@effect/vitest"
import { Effect, Equal, HashMap, HashSet, Option, Random, Schema } from "effect"
import { SortedMap } from "effect-raft"
import { ChangeDiff } from "../../../../src/internal/rehearsal/values/changeDiff.ts"
import * as Values from "../../../../src/internal/rehearsal/values/values.ts"
import * as StateHash from "../../../../src/internal/state/hash/stateHash.ts"
import type { Codec } from "../../../fixtures/RehearsedLog.ts"

const Row = Schema.Struct({ n: Schema.Int })
type Row = typeof Row.Type

const suite = <S>(
  name: string,
  { ast }: Schema.Top,
  empty: S,
  set: (rows: S, key: number, row: Row) => S,
  remove: (rows: S, key: number) => S
) =>
  describe(`the changes of ${name}`, () => {
    it.effect("finds exactly the calls that differ, and corrects them", () =>
      Effect.gen(function*() {
        const edit = (rows: S, code: number) =>
          code % 3 === 0 ? remove(rows, code % 41) : set(rows, code % 41, { n: code % 2 })
        let [old, next] = [empty, empty]
        for (let call = 0; call < 300; call++) {
          const code = yield* Random.nextIntBetween(0, 1000)
          const other = (yield* Random.nextBoolean) ? code : yield* Random.nextIntBetween(0, 1000)
          const [was, is] = [edit(old, code), edit(next, other)]
          const diff = new ChangeDiff({ ast, before: old, after: was }, { ast, before: next, after: is })
          assert.strictEqual(diff.differences.size === 0, Equal.equals(was, is))
          assert.isTrue(diff.isComplete && Equal.equals(diff.corrected, was))
          old = was
          next = edit(next, code)
        }
      }))

    it("reads no row that the call has left alone", () => {
      let reads = 0
      const counting = (): Row => ({
        get n() {
          return reads++
        }
      })
      const change = () => {
        let before = empty
        for (let key = 0; key < 500; key++) before = set(before, key, counting())
        return { ast, before, after: set(remove(before, 3), 500, { n: 1 }) }
      }
      const [old, next] = [change(), change()]
      reads = 0
      assert.strictEqual(new ChangeDiff(old, next).differences.size, 0)
      assert.strictEqual(reads, 0)
    })
  })

suite(
  "a HashMap",
  Schema.HashMap(Schema.Int, Row),
  HashMap.empty<number, Row>(),
  (rows, key, row) => HashMap.set(rows, key, row),
  (rows, key) => HashMap.remove(rows, key)
)
suite(
  "a HashSet",
  Schema.HashSet(Schema.Int),
  HashSet.empty<number>(),
  (rows, key) => HashSet.add(rows, key),
  (rows, key) => HashSet.remove(rows, key)
)
suite(
  "a SortedMap",
  SortedMap.schema(Schema.Int, Row),
  SortedMap.empty<number, Row>(),
  (rows, key, row) => SortedMap.set(rows, key, row),
  (rows, key) => SortedMap.remove(rows, key)
)
suite<ReadonlyArray<Row>>(
  "an array",
  Schema.Array(Row),
  [],
  (rows, key, row) => rows.toSpliced(key, 0, row),
  (rows, key) => rows.toSpliced(key, 1)
)
suite<Record<string, Row>>(
  "a record",
  Schema.Record(Schema.String, Row),
  {},
  (rows, key, row) => ({ ...rows, [key]: row }),
  (rows, key) => Object.fromEntries(Object.entries(rows).filter(([name]) => name !== String(key)))
)

/** A schema with few values, so that two of them often differ in a single detail. */
interface Sample {
  readonly schema: Codec
  readonly make: (pick: <A>(choices: ReadonlyArray<A>) => A) => unknown
}

const orders = [[], ["a"], ["a", "b"], ["b", "a"]]

const leaves: Record<string, Sample> = {
  "a number": { schema: Schema.Finite, make: (pick) => pick([0, -0, 1]) },
  undefined: { schema: Schema.UndefinedOr(Schema.Int), make: (pick) => pick([undefined, 1]) },
  "a date": { schema: Schema.Date, make: (pick) => new Date(pick([0, 1])) },
  "a Set": { schema: Schema.ReadonlySet(Schema.String), make: (pick) => new Set(pick(orders)) }
}

const keyed =
  (schema: (row: Codec) => Codec, from: (rows: Array<[string, unknown]>) => unknown) => (row: Sample): Sample => ({
    schema: schema(row.schema),
    make: (pick) => from(pick(orders).map((key) => [key, row.make(pick)]))
  })

const containers: Record<string, (inner: Sample) => Sample> = {
  "an optional field": ({ make, schema }) => ({
    schema: Schema.Struct({ field: Schema.optional(schema) }),
    make: (pick) => pick([{}, { field: undefined }, { field: make(pick) }])
  }),
  "a class": ({ make, schema }) => {
    class Box extends Schema.Class<Box>("Box")({ field: Schema.optional(schema) }) {}
    return { schema: Box, make: (pick) => new Box(pick([{}, { field: undefined }, { field: make(pick) }])) }
  },
  "an Option": ({ make, schema }) => ({
    schema: Schema.Option(schema),
    make: (pick) => pick([Option.none(), Option.some(make(pick))])
  }),
  "an array": keyed(Schema.Array, (rows) => rows.map(([, row]) => row)),
  "a record": keyed((row) => Schema.Record(Schema.String, row), Object.fromEntries),
  "a Map": keyed((row) => Schema.ReadonlyMap(Schema.String, row), (rows) => new Map(rows)),
  "a HashMap": keyed((row) => Schema.HashMap(Schema.String, row), HashMap.fromIterable),
  "a SortedMap": keyed((row) => SortedMap.schema(Schema.String, row), (rows) => SortedMap.fromIterable(rows))
}

describe("the members' state hash", () => {
  const cases = Object.entries(containers).flatMap(([outer, wrap]) =>
    Object.entries({ ...leaves, "a struct": containers["an optional field"]!(leaves["a number"]!) })
      .map(([inner, leaf]) => ({ name: `${inner} in ${outer}`, ...wrap(leaf) }))
  )

  it.each(cases)("differs exactly if a difference is found, for $name", ({ make, schema }) => {
    const { ast } = Schema.Struct({ value: schema })
    const hasher = StateHash.make(ast)
    const hashOf = (state: unknown) => String([...hasher(state)].at(-1))
    const generate = () => ({ value: make((choices) => choices[Math.floor(Math.random() * choices.length)]!) })
    for (let run = 0; run < 60; run++) {
      const [before, was, is] = [generate(), generate(), generate()]
      const diff = new ChangeDiff({ ast, before, after: was }, { ast, before, after: is })
      const call = `run ${run}`
      assert.strictEqual(diff.differences.size === 0, hashOf(was) === hashOf(is), call)
      assert.isTrue(diff.isComplete, call)
      assert.strictEqual(hashOf(diff.corrected), hashOf(was), call)
    }
  })
})

it.each([
  { was: { n: 0 }, is: { n: -0 }, shown: ["0", "-0"] },
  { was: {}, is: { n: undefined }, shown: ["nothing", "undefined"] }
])("prints $shown differently", ({ is, shown, was }) => {
  const { ast } = Schema.Struct({ n: Schema.optional(Schema.Finite) })
  const { differences } = new ChangeDiff({ ast, before: { n: 1 }, after: was }, { ast, before: { n: 1 }, after: is })
  assert.deepStrictEqual([...differences.values()].flatMap((each) => Values.showBoth(each.was, each.is)), shown)
})

import { assert, describe, it } from "@effect/vitest"
import { Effect, Equal, HashMap, HashSet, Random, Schema } from "effect"
import { SortedMap } from "effect-raft"
import { ChangeDiff } from "../../../src/internal/rehearsal/changeDiff.ts"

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

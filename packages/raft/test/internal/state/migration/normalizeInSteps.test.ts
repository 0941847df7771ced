/** Compares normalization in steps with the rule itself. */
import { assert, describe, it } from "@effect/vitest"
import { DateTime, Effect, HashMap, HashSet, Option, Result, Schema } from "effect"
import * as Table from "effect-raft/Table"
import { withoutPauses } from "../../../../src/internal/primitives/withoutPauses.ts"
import * as Codecs from "../../../../src/internal/service/format/codecs.ts"
import { normalize } from "../../../../src/internal/state/migration/normalizeInSteps.ts"
import { write } from "../../../../src/internal/state/snapshot/streamingEncoder.ts"

type Codec = Schema.Codec<unknown, unknown>

let calls = 0
const Counted = Schema.Int.check(Schema.makeFilter(() => ++calls > 0))
class Row extends Schema.Class<Row>("Row")({ id: Counted, at: Schema.DateTimeUtc }) {}
const Rows = Table.schema(Schema.Int, Row, { indexes: { byId: ({ id }) => [id] } })
const ById = Schema.HashMap(Schema.Int, Row)
class Holder extends Schema.Class<Holder>("Holder")({ rows: Rows, byId: ById }) {}

const size = 2000
const rows = Array.from({ length: size }, (_, id) => new Row({ id, at: DateTime.makeUnsafe(id) }))
const entries = rows.map((row) => [row.id, row] as const)
const table = rows.reduce((all, row) => Table.set(all, row.id, row), Table.empty(Rows))
const holder = new Holder({ rows: table, byId: HashMap.fromIterable(entries) })

const cases: Readonly<Record<string, readonly [Codec, unknown]>> = {
  "a table": [Rows, table],
  "a table whose rows lose a field": [Table.schema(Schema.Int, Schema.Struct({ id: Counted }), { indexes: {} }), table],
  "a class": [Holder, holder],
  "an optional class": [Schema.optionalKey(Holder), holder],
  "a decoding default": [Rows.pipe(Schema.withDecodingDefaultTypeKey(Effect.succeed(Table.empty(Rows)))), table],
  "an Option": [Schema.Option(Rows), Option.some(table)],
  "an encoded Option": [Schema.OptionFromNullOr(Rows), Option.some(table)],
  "a tagged union": [Schema.TaggedUnion({ A: {}, B: { table: Rows } }), { table, _tag: "B", extra: 1 }],
  "a map of tables": [Schema.HashMap(Schema.String, Rows), HashMap.make(["a", table], ["b", table])],
  "a HashMap with colliding keys": [
    Schema.HashMap(Schema.Tuple([Schema.Int, Schema.Int]), Row),
    HashMap.fromIterable(rows.map((row) => [[row.id % 50, Math.floor(row.id / 50)], row] as const))
  ],
  "a HashSet": [Schema.HashSet(Row), HashSet.fromIterable(rows)],
  "a Map": [Schema.ReadonlyMap(Schema.Int, Row), new Map(entries.toReversed())],
  "a record": [Schema.Record(Schema.String, Row), Object.fromEntries(entries)],
  "an array": [Schema.NonEmptyArray(Row), rows]
}

describe("normalization in steps", () => {
  for (const [name, [schema, value]] of Object.entries(cases)) {
    it(`splits ${name}, and gives the same bytes and hash`, () => {
      const codecs = Codecs.make({ state: Schema.Struct({ value: schema }), commands: {} })
      const steps = normalize(codecs.stateAst, { value }, { invalid: undefined })
      const next = () => {
        calls = 0
        const step = steps.next()
        assert.isBelow(calls, size)
        return step
      }
      let step = next()
      while (step.done !== true) step = next()
      const stored = (state: unknown) => [
        [...write(codecs.planFor("checked"), state)].join(""),
        String([...codecs.hashState(state)].at(-1))
      ]
      const whole = codecs.rules.normalized(undefined, { value }, { invalid: undefined })
      assert.deepStrictEqual(stored(step.value), stored(whole))
    })
  }

  const Id = Schema.Struct({ id: Schema.Int })
  const plain = rows.map(({ id }) => ({ id }))
  it.each<readonly [string, Codec, unknown]>([
    ["a check on a whole array", Schema.Array(Id).check(Schema.isMaxLength(9)), plain],
    ["a check on the last row", Schema.Array(Id), [...plain, { id: 0.5 }]],
    ["a record key", Schema.Record(Schema.Int, Id), { ...plain, "007": { id: 7 } }],
    ["a missing element", Schema.Tuple([Schema.Array(Id), Id]), [plain]],
    ["an extra element", Schema.Tuple([Schema.Array(Id)]), [plain, 1]],
    ["the class of a record", Schema.Record(Schema.String, Id), new Map(plain.entries())]
  ])("finds what the rule finds about %s", (_, schema, value) => {
    const codecs = Codecs.make({ state: schema, commands: {} })
    const outcomeOf = (run: (findings: { invalid: string | undefined }) => unknown) => {
      const findings = { invalid: undefined }
      const result = Result.try(() => run(findings))
      return Result.isFailure(result) ? String(result.failure) : [result.success, findings.invalid !== undefined]
    }
    assert.deepStrictEqual(
      outcomeOf((findings) => withoutPauses(normalize(codecs.stateAst, value, findings))),
      outcomeOf((findings) => codecs.rules.normalized(undefined, value, findings))
    )
  })

  it("throws the rule's first error", () => {
    const { ast } = Schema.Struct({ name: Schema.String, ids: Schema.ReadonlySet(Id), byId: Schema.HashSet(Id) })
    const run = (state: object) => () => withoutPauses(normalize(ast, state, { invalid: undefined }))
    const ids = new Set([...rows, {}])
    const byId = HashSet.fromIterable([...rows, { id: 0 }])
    assert.throws(run({ ids }), /^name: is missing$/)
    assert.throws(run({ name: "", ids }), /^ids: id: is missing$/)
    assert.throws(run({ name: "", ids: rows }), /^ids: is not a ReadonlySet$/)
    assert.throws(run({ name: "", ids: new Set(rows), byId }), /^byId: has two keys/)
  })
})

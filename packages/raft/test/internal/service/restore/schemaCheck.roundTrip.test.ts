/** Tests with random schemas that a state round-trips through a snapshot. */
import { assert, describe, it } from "@effect/vitest"
import { Arbitrary, Effect, Equal, Formatter, Schema } from "effect"
import { SeededRandom } from "../../../../../../test/fixtures/SeededRandom.ts"
import * as Codecs from "../../../../src/internal/service/format/codecs.ts"
import * as StateMigrations from "../../../../src/internal/service/format/stateMigrations.ts"
import { check } from "../../../../src/internal/service/restore/schemaCheck.ts"
import * as StateCheck from "../../../../src/internal/state/legacy/stateCheck.ts"
import * as ChunkPlan from "../../../../src/internal/state/snapshot/chunkPlan.ts"
import { JsonScanner } from "../../../../src/internal/state/snapshot/jsonScanner.ts"
import * as StreamingEncoder from "../../../../src/internal/state/snapshot/streamingEncoder.ts"

type Codec = Schema.Codec<unknown, unknown>

const leaves: ReadonlyArray<Codec> = [
  Schema.String,
  Schema.Number,
  Schema.Int,
  Schema.Boolean,
  Schema.BigInt,
  Schema.Date,
  Schema.Uint8Array,
  Schema.Null,
  Schema.Literal("a"),
  Schema.DateTimeUtc,
  Schema.Duration,
  Schema.String.check(Schema.isMaxLength(3))
]

/** A random schema, with at most `depth` levels. */
const schemaOf = (random: SeededRandom, depth: number): Codec => {
  if (depth === 0) return random.pick(leaves)
  const inner = () => schemaOf(random, depth - 1)
  const makers: ReadonlyArray<() => Codec> = [
    inner,
    () => Schema.Array(inner()),
    () => Schema.HashMap(random.pick([Schema.String, Schema.Int]), inner()),
    () => Schema.ReadonlyMap(Schema.String, inner()),
    () => Schema.HashSet(inner()),
    () => Schema.Record(Schema.String, inner()),
    () => Schema.Struct({ a: inner(), b: Schema.optionalKey(inner()), c: Schema.optional(inner()) }),
    () => Schema.Tuple([inner(), inner()]),
    () => Schema.Option(inner()),
    () => Schema.NullOr(inner()),
    () => Schema.Union([inner(), inner()])
  ]
  return random.pick(makers)()
}

const isValidSchema = (schema: Codec): boolean => {
  try {
    check("test", schema.ast)
    return true
  } catch {
    return false
  }
}

const restore = (plan: ChunkPlan.Plan, value: unknown): unknown => {
  const source = new JsonScanner()
  const reading = StateMigrations.make({
    id: "test",
    codecs: { ...Codecs.make({ state: Schema.Null, commands: {} }), planFor: () => plan }
  }, []).decode(
    source
  )
  const chunks = [...StreamingEncoder.make(plan)(value)]
  for (let step = reading.next();; step = reading.next()) {
    if (step.done === true) return step.value
    if (step.value === "more") source.push(chunks.shift())
  }
}

describe("a state of any schema", () => {
  it.effect("round-trips through a snapshot or is rejected", () =>
    Effect.gen(function*() {
      const random = new SeededRandom(14)
      const count = { rejected: 0, values: 0, schemas: 0 }
      for (let iteration = 0; iteration < 100; iteration++) {
        const schema = schemaOf(random, 1 + iteration % 3)
        if (!isValidSchema(schema)) continue
        count.schemas++
        const plan = ChunkPlan.make(schema.ast)
        const find = StateCheck.make(schema.ast)
        const values = yield* Arbitrary.sampleEffect(Arbitrary.schema(schema), { count: 8, seed: iteration })
        for (const value of values) {
          count.values++
          if (find(undefined, value, () => {}) !== undefined) count.rejected++
          else {
            assert.isTrue(
              Equal.equals(restore(plan, value), value),
              `${iteration}: ${Formatter.format(value)} became ${Formatter.format(restore(plan, value))}`
            )
          }
        }
      }
      assert.isAbove(count.schemas, 50)
      // Only unions whose types have the same JSON lose values.
      assert.isBelow(count.rejected / count.values, 0.05, JSON.stringify(count))
    }))
})

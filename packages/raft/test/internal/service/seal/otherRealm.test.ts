import { assert, it } from "@effect/vitest"
import { Schema, SchemaTransformation } from "effect"
import { runInNewContext } from "node:vm"
import { scenario } from "./Scripted.ts"

/** Under Jest, `Temporal` and `URL` belong to another realm than the handlers. */
const PlainDate: { from(text: string): object } & (new () => object) = runInNewContext("Temporal.PlainDate")

const Day = Schema.String.pipe(
  Schema.decodeTo(
    Schema.instanceOf(PlainDate),
    SchemaTransformation.transform({ decode: (text) => PlainDate.from(text), encode: String })
  )
)

it.effect("a state holds the Temporal values of another realm", () =>
  scenario({
    state: Schema.Array(Schema.Struct({ day: Day })),
    initial: [],
    run: (all, n) => [[...all, { day: PlainDate.from(`2027-01-0${n}`) }], 0]
  }, function*({ get, run }) {
    yield* run(1)
    yield* run(2)
    assert.deepStrictEqual((yield* get()).map(({ day }) => String(day)), ["2027-01-01", "2027-01-02"])
  }))

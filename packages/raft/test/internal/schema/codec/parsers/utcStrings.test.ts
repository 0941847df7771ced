import { assert, it } from "@effect/vitest"
import { DateTime, Result, Schema } from "effect"
import * as CompiledParsers from "../../../../../src/internal/schema/codec/parsers/compiledParsers.ts"
import { hasUtcString } from "../../../../../src/internal/schema/codec/parsers/utcStrings.ts"

const Recent = Schema.DateTimeUtc.check(Schema.makeFilter((at) => DateTime.toEpochMillis(at) > 0))
class Row extends Schema.Class<Row>("Row")({ at: Recent }) {}

const sample = "2024-02-29T20:00:00.000Z"
const texts = Array.from(
  sample,
  (_, at) =>
    ["", "0", "1", "3", "4", "6", "9", " ", "(", "Z\n", "+01:00"].map((other) =>
      sample.slice(0, at) + other + sample.slice(at + 1)
    )
).flat()

it("decodes valid and damaged dates to the same values and errors as Effect", () => {
  const schemas: ReadonlyArray<Schema.Codec<unknown, unknown>> = [
    Row,
    Schema.Struct({ at: Schema.Union([Recent, Schema.String]) }),
    Schema.Struct({ at: Schema.OptionFromNullOr(Schema.DateTimeUtc) })
  ]
  for (const schema of schemas) {
    const codec = Schema.toCodecJson(schema)
    assert.isTrue(hasUtcString(codec.ast))
    const decoders = [CompiledParsers.decoder(codec), Schema.decodeUnknownSync(codec)]
    for (const at of [...texts, "2024", "+010000-01-01T00:00:00.000Z", null, 1]) {
      const [actual, expected] = decoders.map((decode) => Result.try({ try: () => decode({ at }), catch: String }))
      assert.deepStrictEqual(actual, expected, String(at))
    }
  }
})

it("leaves guards, encoders and other transformations of dates alone", () => {
  const others = [Schema.toType(Row), Schema.flip(Schema.toCodecJson(Row)), Schema.DateTimeUtcFromMillis]
  for (const { ast } of others) assert.isFalse(hasUtcString(ast))
})

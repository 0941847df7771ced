/** The dates in a payload of `effect-raft call`. */
import { RaftNode } from "@effect-raft/node"
import { assert, it } from "@effect/vitest"
import { Effect, Schema, SchemaGetter } from "effect"
import { Replicated } from "effect-raft"
import * as WorkCluster from "../work/WorkCluster.ts"

type Codec = Schema.Codec<unknown, unknown>

class Term extends Schema.Class<Term>("Term")({ at: Schema.Date }) {}
const Chain: Codec = Schema.Struct({ at: Schema.Date, next: Schema.optionalKey(Schema.suspend(() => Chain)) })
const Dotted = Schema.String.pipe(Schema.decodeTo(Schema.Date, {
  decode: SchemaGetter.transform((text) => new Date(text.split(".").toReversed().join("-"))),
  encode: SchemaGetter.transform((date) => date.toISOString().slice(0, 10).split("-").toReversed().join("."))
}))

/** Each schema with the JSON that puts a date into it. */
const places = Object.entries<readonly [Codec, (at: string) => unknown]>({
  date: [Schema.Date, String],
  utc: [Schema.DateTimeUtc, String],
  fromString: [Schema.DateFromString, String],
  utcFromString: [Schema.DateTimeUtcFromString, String],
  utcFromDate: [Schema.DateTimeUtcFromDate, String],
  nullable: [Schema.OptionFromNullOr(Schema.DateTimeUtc), String],
  secret: [Schema.Array(Schema.Redacted(Schema.Date)), (at) => [at]],
  zoned: [Schema.DateTimeZoned, (at) => `${at.replace("Z", "+00:00")}[Europe/London]`],
  classes: [Schema.Array(Term), (at) => [{ at }]],
  map: [Schema.HashMap(Schema.DateTimeUtc, Term), (at) => [[at, { at }]]],
  recursive: [Chain, (at) => ({ at: new Date(0).toISOString(), next: { at } })],
  renamed: [Schema.Struct({ at: Schema.Date }).pipe(Schema.encodeKeys({ at: "on" })), (on) => ({ on })],
  defaulted: [
    Schema.Struct({ at: Schema.Date.pipe(Schema.withDecodingDefaultKey(Effect.succeed(new Date(0)))) }),
    (at) => ({ at })
  ],
  overlapping: [
    Schema.Union([Schema.Struct({ at: Schema.Date }), Schema.Struct({ at: Schema.Date, to: Schema.Date })]),
    (at) => ({ at, to: at })
  ],
  text: [Schema.fromJsonString(Schema.toCodecJson(Term)), (at) => JSON.stringify({ at })]
})

const Payload: Codec = Schema.Struct({
  ...Object.fromEntries(places.map(([name, [schema]]) => [name, Schema.optionalKey(schema)])),
  dotted: Schema.optionalKey(Dotted),
  note: Schema.optionalKey(Schema.String)
})

class Dates extends Replicated.Service<Dates>()("app/Dates", {
  state: Schema.Null,
  commands: {},
  queries: { Echo: Replicated.query({ payload: { all: Payload }, success: Payload }) }
}) {}

it.effect("reads every date by one rule, except in a custom format", () =>
  WorkCluster.run(Effect.gen(function*() {
    const { cli } = yield* WorkCluster.make(
      RaftNode.layerSimulated([Dates.toLayer(null, { Echo: (_, { all }) => all })])
    )
    yield* Effect.sleep("2 seconds")
    const echo = (all: object) => cli("call", "app/Dates", "Echo", JSON.stringify({ all }), "--show-secrets")
    const everywhere = (at: string) => ({
      ...Object.fromEntries(places.map(([name, [, wrap]]) => [name, wrap(at)])),
      dotted: "01.03.2027",
      note: "March 1"
    })
    const { err, out } = yield* echo(everywhere("2027-03-01 12:00"))
    assert.strictEqual(err, "")
    assert.deepStrictEqual(JSON.parse(out), everywhere("2027-03-01T12:00:00.000Z"))
    for (const [name, [, wrap]] of places) {
      assert.strictEqual((yield* echo({ [name]: wrap("2027-04-30T12:00:00Z") })).err, "")
      const rejected = yield* echo({ [name]: wrap("2027-04-31T12:00:00Z") })
      assert.strictEqual(rejected.code, 2, name)
      assert.match(rejected.err, new RegExp(`all.${name}.*ISO 8601`))
    }
  })))

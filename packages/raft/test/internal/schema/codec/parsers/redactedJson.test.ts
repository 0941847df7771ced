import { assert, it } from "@effect/vitest"
import { HashMap, HashSet, Option, Redacted, Result, Schema, SchemaGetter } from "effect"
import * as Table from "effect-raft/Table"
import { encode } from "../../../../../src/internal/schema/codec/parsers/redactedJson.ts"
import { type Codec, declarationsOf } from "../../../../fixtures/DeclaredStates.ts"

const Secret = Schema.Redacted(Schema.String.check(Schema.isPattern(/^secret/)))
const [one, two] = [Redacted.make("secret1"), Redacted.make("secret2")]

class Denied extends Schema.TaggedError<Denied>()("Denied", { token: Secret, message: Schema.String }) {}
const Chain: Codec = Schema.Struct({ token: Secret, next: Schema.NullOr(Schema.suspend(() => Chain)) })
const Tokens = Table.schema(Schema.Int, Secret, { indexes: { byToken: (token) => [Redacted.value(token)] } })

const cases: ReadonlyArray<readonly [string, Codec, unknown]> = [
  ["the value itself", Secret, one],
  ["RedactedFromValue", Schema.Struct({ a: Schema.RedactedFromValue(Schema.String) }), { a: one }],
  ["optional fields", Schema.Struct({ a: Schema.optional(Secret), b: Schema.optionalKey(Secret) }), { a: one }],
  ["a union with text", Schema.Array(Schema.Union([Secret, Schema.String])), [one, "public"]],
  ["a set", Schema.HashSet(Secret), HashSet.make(one, two)],
  ["the keys of a map", Schema.HashMap(Secret, Schema.Int), HashMap.make([one, 1], [two, 1])],
  ["a record", Schema.Record(Schema.String, Secret), { a: one }],
  ["a table", Tokens, Table.fromIterable(Tokens, [[1, one]])],
  ["a Result", Schema.Result(Secret, Schema.String), Result.succeed(one)],
  ["encoded Options", Schema.Array(Schema.OptionFromNullOr(Secret)), [Option.some(one), Option.none()]],
  ["an error", Denied, new Denied({ token: one, message: "no" })],
  ["a recursive schema", Chain, { token: one, next: { token: two, next: null } }],
  ...Object.entries(declarationsOf(Schema.Array(Secret), []))
    .map(([name, { schema, wrap }]) => [name, schema, wrap([one, two])] as const)
]

it.each(cases)("only the secrets change in the JSON of %s", (_, schema, value) => {
  const shown = JSON.stringify(Schema.encodeSync(Schema.toCodecJson(schema))(value))
  assert.include(shown, "secret1")
  assert.deepStrictEqual(encode(schema, value), JSON.parse(shown.replaceAll(/secret\d/g, "<redacted>")))
})

it("a transformation cannot move a secret out of sight", () => {
  const Login = Schema.Struct({ token: Schema.RedactedFromValue(Schema.String) })
  for (const schema of [Schema.fromJsonString(Login), Login.pipe(Schema.encodeKeys({ token: "t" }))]) {
    assert.deepStrictEqual(encode(schema, { token: one }), { token: "<redacted>" })
  }
})

it("a custom type that contains a secret is hidden whole", () => {
  const Address = Schema.instanceOf(URL, {
    toCodecJson: () =>
      Schema.link<URL>()(Schema.Redacted(Schema.String), {
        decode: SchemaGetter.transform((text) => new URL(Redacted.value(text))),
        encode: SchemaGetter.transform(({ href }) => Redacted.make(href))
      })
  })
  assert.deepStrictEqual(encode(Schema.Array(Address), [new URL("db://user:secret@host")]), ["<redacted>"])
})

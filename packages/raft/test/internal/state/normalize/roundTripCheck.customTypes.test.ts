/** Tests that an instance of a custom type is judged by its class and its JSON, and not by its caches. */
import { assert, describe, it } from "@effect/vitest"
import { Chunk, Option, Schema, SchemaTransformation } from "effect"
import { DateTime } from "luxon"
import { secondSealCapability } from "../../../../src/internal/capabilities/serviceCapabilities.ts"
import * as Normalize from "../../../../src/internal/state/normalize/normalize.ts"
import { capabilities, findingsFor } from "../../../../src/internal/state/normalize/ruleCapabilities.ts"

type Codec = Schema.Codec<unknown, unknown>

const via = <A>(type: Schema.Codec<A>, decode: (text: string) => A, encode: (value: A) => string) =>
  Schema.String.pipe(Schema.decodeTo(type, SchemaTransformation.transform({ decode, encode })))

const parse = (text: string) => DateTime.fromISO(text, { zone: "utc" })
const Luxon = via(Schema.declare(DateTime.isDateTime), parse, (date) => String(date.toISO()))

const store = (schema: Codec, value: unknown, agreed = [...capabilities, secondSealCapability]) =>
  Normalize.make(schema.ast)(undefined, value, findingsFor(agreed))

class Task extends Schema.Class<Task>("Task")({ when: Luxon }) {}

const places: ReadonlyArray<readonly [string, Codec, (date: DateTime) => unknown]> = [
  ["a struct", Schema.Struct({ when: Luxon }), (when) => ({ when })],
  ["an optional field", Schema.Struct({ when: Schema.optional(Luxon) }), (when) => ({ when })],
  ["a class", Task, (when) => new Task({ when })],
  ["a union", Schema.NullOr(Luxon), (when) => when],
  ["an untagged union", Schema.Union([Schema.Struct({ id: Schema.Int }), Schema.Struct({ when: Luxon })]), (when) => ({
    when
  })],
  ["an encoded Option", Schema.OptionFromNullOr(Luxon), Option.some],
  ["a Chunk", Schema.Chunk(Luxon), Chunk.of],
  ["a recursive schema", Schema.suspend((): Codec => Schema.Array(Luxon)), (when) => [when]]
]

describe.each(places)("a date of Luxon in %s", (_, schema, wrap) => {
  const computed = () => parse("2027-03-01T09:00Z").plus({ days: 1 })

  it("is stored, whatever its caches hold", () => {
    const read = computed()
    assert.strictEqual(read.weekNumber, 9)
    for (const date of [computed(), read, computed().setLocale("de"), computed().setZone("UTC+1")]) {
      const json = Schema.encodeSync(Schema.toCodecJson(schema))(store(schema, wrap(date)))
      assert.include(JSON.stringify(json), "2027-03-02T09:00:00.000Z")
    }
  })

  it("fails an entry before feature level 6, as it did", () => {
    assert.throws(() => store(schema, wrap(computed().setLocale("de")), [...capabilities]), /would be restored/)
  })
})

class User {
  readonly name: string
  constructor(name: string) {
    this.name = name
  }
}
class Guest extends User {}
class Admin extends User {
  readonly rights = ["all"]
}

const userOf = (decode: (text: string) => User) => via(Schema.instanceOf(User), decode, ({ name }) => name)

it("a subclass is stored as its base class only if it adds nothing", () => {
  const schema = userOf((name) => new User(name))
  assert.deepStrictEqual(store(schema, new Guest("ann")), new User("ann"))
  assert.throws(() => store(schema, new Admin("ann")), /Admin would be restored as a value of type User/)
})

it("an instance whose JSON changes with each restore is rejected", () => {
  assert.throws(() => store(userOf((name) => new User(`${name}!`)), new User("ann")), /would be restored/)
})

it("a built-in value is still compared by its content", () => {
  const Day = via(Schema.instanceOf(Date), (text) => new Date(text), (date) => date.toISOString().slice(0, 10))
  assert.throws(() => store(Day, new Date("2027-03-01T09:00Z")), /would be restored/)
})

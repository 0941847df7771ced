/** Tests that an instance of a custom type is judged by its class and its content, and not by its caches. */
import { assert, describe, it } from "@effect/vitest"
import { Chunk, Option, Schema, SchemaTransformation } from "effect"
import { DateTime, Interval } from "luxon"
import { level6Capability } from "../../../../src/internal/capabilities/serviceCapabilities.ts"
import * as Normalize from "../../../../src/internal/state/normalize/normalize.ts"
import { capabilities, findingsFor } from "../../../../src/internal/state/normalize/ruleCapabilities.ts"

type Codec = Schema.Codec<unknown, unknown>

const via = <A>(type: Schema.Codec<A>, decode: (text: string) => A, encode: (value: A) => string) =>
  Schema.String.pipe(Schema.decodeTo(type, SchemaTransformation.transform({ decode, encode })))

const parse = (text: string) => DateTime.fromISO(text, { zone: "utc" })
const Luxon = via(Schema.declare(DateTime.isDateTime), parse, (date) => String(date.toISO()))

const store = (schema: Codec, value: unknown, agreed = [...capabilities, level6Capability]) =>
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

it("a date of Luxon is rejected if its codec changes the instant", () => {
  const Day = via(Schema.declare(DateTime.isDateTime), parse, (date) => String(date.toISODate()))
  assert.doesNotThrow(() => store(Day, parse("2027-03-01").plus({ days: 1 })))
  assert.throws(() => store(Day, parse("2027-03-01T09:00Z")), /would be restored/)
})

it("an instance that holds dates of Luxon is stored", () => {
  const Span = via(Schema.declare(Interval.isInterval), (text) => Interval.fromISO(text), (span) => span.toISO())
  const start = parse("2027-03-01T09:00Z").setLocale("de")
  assert.strictEqual(start.weekNumber, 9)
  assert.doesNotThrow(() => store(Span, Interval.after(start, { days: 1 })))
})

let ticks = 0

class Bill {
  readonly amounts: ReadonlyArray<number>
  readonly currency: string
  readonly #tip: number
  readonly texts = new Map<string, string>()
  largest: number | undefined = undefined
  sum = -1

  constructor(amounts: ReadonlyArray<number>, currency = "EUR", tip = 0) {
    this.amounts = amounts
    this.currency = currency
    this.#tip = tip
  }
  get total() {
    if (this.sum < 0) this.sum = this.amounts.reduce((sum, amount) => sum + amount, this.#tip)
    return this.sum
  }
  get refund(): Bill {
    return new Bill(this.amounts.map((amount) => -amount))
  }
  get ring() {
    const ring: Array<unknown> = []
    ring.push(ring)
    return ring
  }
  get age() {
    return ticks++
  }
  show() {
    this.largest ??= Math.max(...this.amounts)
    this.texts.set("en", `${this.total} ${this.currency}`)
    return this
  }
}

describe("an instance with public fields", () => {
  const Rounded = via(
    Schema.instanceOf(Bill),
    (text) => new Bill(text.split(",").map(Number)),
    ({ amounts }) => amounts.slice(0, 2).map(Math.round).join()
  )

  it("is stored, whatever its caches hold", () => {
    for (const bill of [new Bill([1, 2]), new Bill([1, 2]).show()]) assert.instanceOf(store(Rounded, bill), Bill)
  })

  it.each([
    ["rounds a number", () => new Bill([1.5, 1.5])],
    ["drops an element", () => new Bill([1, 2, 0])],
    ["omits a public field", () => new Bill([1], "USD")],
    ["omits a private field", () => new Bill([1], "EUR", 1)]
  ])("is rejected if its codec %s", (_, create) => {
    for (const bill of [create(), create().show()]) assert.throws(() => store(Rounded, bill), /would be restored/)
  })
})

it("a getter that fills the cache of a nested instance does not make that cache count", () => {
  class Order {
    readonly bills: ReadonlyArray<Bill>
    constructor(bill: Bill) {
      this.bills = [bill]
    }
    get text() {
      return this.bills[0]?.show().texts.get("en")
    }
  }
  const orderOf = (text: string) => new Order(new Bill([Number(text)]))
  const schema = via(Schema.instanceOf(Order), orderOf, ({ bills }) => String(bills[0]?.amounts))
  // A query has run on one member only.
  const queried = orderOf("1")
  queried.bills[0]?.texts.set("de", "1 Euro")
  for (const order of [orderOf("1"), queried]) assert.instanceOf(store(schema, order), Order)
})

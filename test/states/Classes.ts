/** Class instances, and whether a state can hold each one. A query reads `view`. */
// @effect-diagnostics overriddenSchemaConstructor:off
import { HashSet, identity, Schema, SchemaTransformation } from "effect"

const { Int } = Schema

const via = <A, I>(
  from: Schema.Codec<I, unknown>,
  to: Schema.Codec<A>,
  decode: (json: I) => A,
  encode: (value: A) => I
) => from.pipe(Schema.decodeTo(to, SchemaTransformation.transform({ decode, encode })))

class Cached extends Schema.Class<Cached>("Cached")({ n: Int }) {
  declare cache: number | undefined
  get view() {
    return this.cache ??= 2 * this.n
  }
}
class Same extends Cached {}
class Wider extends Cached.extend<Wider>("Wider")({ m: Int }) {}

class Hidden extends Schema.Class<Hidden>("Hidden")({ n: Int }) {
  readonly #text = String(this.n)
  readonly suffix = ".0"
  declare cache: string | undefined
  get view() {
    return this.cache ??= this.format()
  }
  format() {
    return this.#text + this.suffix
  }
}

const fields = { list: Schema.mutable(Schema.Array(Int)), at: Schema.Date }
type Fields = Schema.Struct.Type<typeof fields>
const sample = (): Fields => ({ list: [2, 1, 3], at: new Date(0) })

const constructing = (change: (fields: Fields) => unknown) => {
  class Feed extends Schema.Class<Feed>("Feed")(fields) {
    constructor(own: Fields, options?: Schema.MakeOptions) {
      change(own)
      super(own, options)
    }
    get view() {
      return this.list.join()
    }
  }
  return [Feed, () => new Feed(sample())] as const
}

class Appending extends Schema.Class<Appending>("Appending")(fields) {
  readonly view = this.list.push(0)
}

class Reversing extends Schema.Class<Reversing>("Reversing")(fields) {
  override readonly list: Array<number> = Object(this).list.reverse()
  get view() {
    return this.list.join()
  }
}

/** A class whose constructor replaces its only field. */
const replacing = <A>(
  schema: Schema.Codec<A, unknown>,
  initial: A,
  replace: (value: A) => A,
  show: (value: A) => string
) => {
  class Box extends Schema.Class<Box>("Box")({ value: schema }) {
    constructor({ value }: { readonly value: A }) {
      super({ value: replace(value) })
    }
    get view() {
      return show(this.value)
    }
  }
  return [Box, () => new Box({ value: initial })] as const
}

const Scores = Schema.Record(Schema.String, Int)
const ranked = (scores: typeof Scores.Type) =>
  Object.fromEntries(Object.entries(scores).toSorted((a, b) => a[1] - b[1]).toReversed())
const board = (scores: typeof Scores.Type) => replacing(Scores, scores, ranked, JSON.stringify)
const reversed = <A>(values: Iterable<A>) => [...values].toReversed()

class Order extends Schema.Class<Order>("Order")({ line: Cached }) {
  constructor(own: { readonly line: Cached }, options?: Schema.MakeOptions) {
    super(own, options)
    Object.defineProperty(this.line, "order", { value: this, configurable: true })
  }
  get view() {
    return `${this.line.view} ${Reflect.get(this.line, "order") === this}`
  }
}

class Cart {
  readonly line = Object.defineProperty({}, "cart", { value: this })
  readonly view = 1
}

class Money {
  readonly currency = "EUR"
  readonly #price: number
  constructor(price: number) {
    this.#price = price
  }
  get view() {
    return this.#price
  }
}
class Euros extends Money {}

const Rounded = via(Int, Schema.instanceOf(Money), (price) => new Money(price), ({ view }) => Math.round(view))
const Converted = via(Schema.Struct({ n: Int }), Schema.toType(Cached), (own) => new Cached(own), identity)
const Formatted = via(Schema.String, Schema.toType(Hidden), (n) => new Hidden({ n: Number(n) }), (own) => own.format())
const Nested = via(
  Schema.String,
  Schema.Struct({ own: Schema.toType(Hidden), view: Int }),
  (n) => ({ own: new Hidden({ n: Number(n) }), view: 1 }),
  ({ own }) => own.format()
)
const cached = () => new Cached({ n: 1 })

type Case = readonly [
  title: string,
  schema: Schema.Codec<unknown, unknown>,
  create: () => { readonly view: string | number },
  verdict: "kept" | "rejected"
]

export const cases: ReadonlyArray<Case> = [
  ["a class with a cache", Cached, cached, "kept"],
  ["a class with a cache and renamed keys", Cached.pipe(Schema.encodeKeys({ n: "N" })), cached, "kept"],
  ["a class with a cache in a JSON string", Schema.fromJsonString(Cached), cached, "kept"],
  ["a class with a cache under toType", Schema.toType(Cached), cached, "kept"],
  ["a class with a cache and a custom encoder", Converted, cached, "kept"],
  ["a class whose encoder reads undeclared fields", Formatted, () => new Hidden({ n: 1 }), "kept"],
  [
    "a struct whose encoder reads a private field",
    Schema.Union([Nested, Cached, Scores]),
    () => ({ own: new Hidden({ n: 1 }), view: 1 }),
    "kept"
  ],
  ["a subclass in a JSON string", Schema.fromJsonString(Cached), () => new Same({ n: 1 }), "kept"],
  ["a wider subclass in a JSON string", Schema.fromJsonString(Cached), () => new Wider({ n: 1, m: 2 }), "rejected"],
  ["an array that a constructor reverses", ...constructing(({ list }) => list.reverse()), "rejected"],
  ["an array that a constructor sorts", ...constructing(({ list }) => list.sort((a, b) => a - b)), "kept"],
  ["a date that a constructor advances", ...constructing(({ at }) => at.setTime(at.getTime() + 1)), "rejected"],
  ["an array that a property initializer extends", Appending, () => new Appending(sample()), "rejected"],
  ["a declared field that its initializer reverses", Reversing, () => new Reversing(sample()), "rejected"],
  ["a record that a constructor sorts", ...board({ ann: 1, bob: 2 }), "kept"],
  ["a record whose ties a constructor swaps", ...board({ ann: 1, bob: 1 }), "rejected"],
  ["a record that a decoder sorts", via(Scores, Scores, ranked, identity), () => ({ view: 1, n: 2 }), "kept"],
  ["a record whose ties a decoder swaps", via(Scores, Scores, ranked, identity), () => ({ view: 1, n: 1 }), "rejected"],
  [
    "a Set that a constructor reverses",
    ...replacing(Schema.ReadonlySet(Int), new Set([1, 2]), (set) => new Set(reversed(set)), (set) => [...set].join()),
    "rejected"
  ],
  [
    "a HashSet that a constructor rebuilds",
    ...replacing(
      Schema.HashSet(Int),
      HashSet.make(1, 2, 3),
      (set) => HashSet.fromIterable(reversed(set)),
      (set) => `${HashSet.size(set)}`
    ),
    "kept"
  ],
  ["a back-reference in a class", Order, () => new Order({ line: cached() }), "kept"],
  [
    "a back-reference under instanceOf",
    via(Int, Schema.instanceOf(Cart), () => new Cart(), () => 1),
    () => new Cart(),
    "kept"
  ],
  ["a back-reference under Unknown", via(Int, Schema.Unknown, () => new Cart(), () => 1), () => new Cart(), "kept"],
  ["a subclass under instanceOf", Rounded, () => new Euros(1), "kept"],
  ["a private field that the encoder rounds", Rounded, () => new Money(1.4), "rejected"]
]

/** Generates state schemas with values and updates, and describes all that a handler can observe of a value. */
import {
  Chunk,
  DateTime,
  Duration,
  Equal,
  Hash,
  HashMap,
  HashSet,
  Option,
  Result,
  Schema,
  SchemaTransformation
} from "effect"
import * as SortedMap from "effect-raft/SortedMap"

type Codec = Schema.Codec<unknown, unknown>

/** Returns an integer below `bound`. */
export type Random = (bound: number) => number

export const randomOf = (seed: number): Random => {
  let state = seed
  return (bound) => {
    state = state + 0x6d2b79f5 | 0
    const mixed = Math.imul(state ^ state >>> 15, state | 1)
    return Math.floor(((mixed ^ mixed + Math.imul(mixed ^ mixed >>> 7, mixed | 61)) >>> 0) / 2 ** 32 * bound)
  }
}

export interface Generated {
  readonly schema: Codec
  /** Returns a value that TypeScript would accept. Given an old value, it usually retains some of its parts. */
  readonly next: (random: Random, old?: unknown) => unknown
}

export const pick = <A>(random: Random, [first, ...others]: readonly [A, ...ReadonlyArray<A>]): A => {
  const index = random(1 + others.length)
  return index === 0 ? first : others[index - 1] as A
}

export const leaf = (schema: Codec, values: () => readonly [unknown, ...ReadonlyArray<unknown>]): Generated => ({
  schema,
  next: (random) => pick(random, values())
})

class Seat extends Schema.Class<Seat>("Seat")({ row: Schema.Int }) {}

const names = ["a", "b", "\\", "\n", "7", "__proto__", "too long"] as const
const Plain = Schema.Struct({ x: Schema.Int })
const Paid = Schema.Struct({ x: Schema.Int, cents: Schema.Int })

/** It restores -0 as 0. */
const Decimal = Schema.String.pipe(
  Schema.decodeTo(Schema.Number, SchemaTransformation.transform({ decode: Number, encode: String }))
)

/** It restores 0.58 as 0.57, and 0.57 as 0.56. */
export const Price = Schema.Int.pipe(Schema.decodeTo(
  Schema.Finite,
  SchemaTransformation.transform({ decode: (cents) => cents / 100, encode: (price) => Math.floor(100 * price) })
))

let ticks = 0

class Timed extends Schema.Class<Timed>("Timed")({ due: Schema.Int }) {
  get remaining() {
    return this.due - ticks++
  }
}

class Entity extends Schema.Class<Entity>("Entity")({ price: Price }) {
  [Equal.symbol]() {
    return true
  }
  [Hash.symbol]() {
    return 0
  }
}

class Owned extends Entity.extend<Owned>("Owned")({ owner: Schema.optional(Schema.String) }) {}

class Escaped extends Schema.Class<Escaped>("Escaped")({ text: Schema.String }) {
  // @effect-diagnostics-next-line overriddenSchemaConstructor:off
  constructor({ text }: { readonly text: string }) {
    super({ text: text.replaceAll("&", "&amp;") })
  }
}

/** `observe` fills a cyclic cache in these instances, as a query might on one node. */
class Cached extends Schema.Class<Cached>("Cached")({ order: Schema.Union([Plain, Paid]) }) {}

/** Its schema declares no fields. */
class Money {
  readonly currency = "EUR"
  readonly #price: number
  constructor(price: number) {
    this.#price = price
  }
  get price() {
    return this.#price
  }
}

const MoneyFromPrice = Price.pipe(Schema.decodeTo(
  Schema.instanceOf(Money),
  SchemaTransformation.transform({ decode: (price) => new Money(price), encode: ({ price }) => price })
))

/** Classes with getters, caches, constructors, private fields or a custom equality. */
export const classes = [
  leaf(Timed, () => [new Timed({ due: 1 }), new Timed({ due: 2 })]),
  leaf(Entity, () => [new Entity({ price: 1 }), new Entity({ price: 2 }), new Entity({ price: 0.58 })]),
  leaf(Entity, () => [new Owned({ price: 1, owner: undefined }), new Owned({ price: 1, owner: "a" })]),
  leaf(Escaped, () => [new Escaped({ text: "a" }), new Escaped({ text: "&" })]),
  leaf(
    Cached,
    () => [
      new Cached({ order: { x: 1 } }),
      Object.assign(new Cached({ order: { x: 2 } }), { order: { x: 2, cents: 2 } })
    ]
  ),
  leaf(MoneyFromPrice, () => [new Money(1), new Money(0.58)])
] as const

const keys = [
  leaf(Schema.String, () => names),
  leaf(Schema.Int, () => [0, 1, 2, 33, 0.5]),
  leaf(Seat, () => [new Seat({ row: 1 }), new Seat({ row: 2 }), new Seat({ row: 3 }), new Seat({ row: 4 })]),
  leaf(Paid, () => [{ x: 1, cents: 1 }, { cents: 1, x: 1 }, { x: 1, cents: 1, more: 1 }, { cents: 2, x: 2, more: 2 }])
] as const

class Failed extends Schema.TaggedError<Failed>()("Failed", {
  message: Schema.optional(Schema.String),
  cause: Schema.optionalKey(Schema.String)
}) {}

/** Adds a field that may fail its check, so that a snapshot converts the value part by part. */
const besideInvalid = ({ next, schema }: Generated): Generated => ({
  schema: Schema.Struct({ value: schema, count: Schema.Int }),
  next: (random) => ({ value: next(random), count: pick(random, [1, 0.5]) })
})

const deep: unknown = JSON.parse(`${"[".repeat(3000)}${"]".repeat(3000)}`)

/** One of its values can overflow the stack, unless the depth limit rejects it. */
export const overflowing = leaf(Schema.Struct({}), () => [{}, { a: 1 }, { a: { b: 1 } }, { deep }])

const errors = besideInvalid(leaf(Failed, () => [new Failed({}), new Failed({ message: "a", cause: "b" })]))

export const leaves = [
  ...keys,
  errors,
  besideInvalid(leaf(
    Schema.Union([Schema.Struct({ tag: Schema.Literal(1n) }), Schema.Struct({ tag: Schema.Literal("1") })]),
    () => [{ tag: 1n }, { tag: 1n }, { tag: "1" }]
  )),
  overflowing,
  leaf(Schema.Number, () => [0, -0, 1, Number.NaN, Infinity]),
  leaf(Decimal, () => [0, -0, 1]),
  leaf(Schema.BigInt, () => [1n, 2n]),
  leaf(Schema.Date, () => [new Date(0), new Date(1), new Date(Number.NaN)]),
  leaf(Schema.Uint8Array, () => [Uint8Array.of(1), Buffer.of(1), Buffer.of(2)]),
  leaf(Schema.DurationFromMillis, () => [Duration.millis(1), Duration.nanos(1_000_000n), Duration.nanos(1500n)]),
  leaf(Schema.Any, () => [{ a: 1, b: -0 }, { b: -0, a: 1 }, Object.create(null), [], [undefined], "1", 1, null]),
  leaf(
    Schema.Union([Plain, Paid]),
    () => [{ x: 1 }, { cents: 1, x: 1 }, { x: 1, cents: 2, more: 1 }, { x: 2, more: 1 }]
  )
] as const

class Derived extends Schema.Class<Derived>("Derived")({ x: Schema.Int }) {
  readonly twice = 2 * this.x
}

/** Picks a leaf whose values can all be stored. An initial state and the legacy rule need such values. */
export const storableLeaf = (random: Random): Generated =>
  pick(random, [
    ...keys,
    errors,
    leaf(Schema.Number, () => [0, -0, Number.NaN]),
    leaf(Schema.Date, () => [new Date(0), new Date(1)]),
    leaf(Schema.Struct({ x: Schema.optionalKey(Schema.Int) }), () => [{}, { x: 1 }, Object.create({ x: 2 })]),
    leaf(Schema.Union([Plain, Paid]), () => [{ x: 1 }, { cents: 1, x: 1 }]),
    leaf(
      Schema.Struct({ derived: Derived, order: Schema.Union([Plain, Paid]) }),
      () => [
        { derived: new Derived({ x: 1 }), order: { x: 1 } },
        { derived: new Derived({ x: 2 }), order: { x: 1, cents: 1 } }
      ]
    )
  ])

/** Keeps the old value, updates it, or replaces it. */
const vary = ({ next }: Generated, random: Random, old: unknown): unknown =>
  old !== undefined && random(3) === 0 ? old : next(random, random(4) === 0 ? undefined : old)

/** Fields come in any order, may share one object, and may include an undeclared field. */
const fieldsOf = (part: Generated, random: Random, old: unknown) => {
  const a = vary(part, random, Object(old).a)
  const b = random(4) === 0 ? a : vary(part, random, random(4) === 0 ? Object(old).a : Object(old).b)
  return pick(random, [{ a, b }, { b, a }, { more: 1, a, b }])
}

const struct = (part: Generated): Generated => ({
  schema: Schema.Struct({ a: part.schema, b: part.schema, c: Schema.optional(Schema.Int) }),
  next: (random, old) => ({ ...pick<object>(random, [{}, { c: 1 }, { c: undefined }]), ...fieldsOf(part, random, old) })
})

const instance = (part: Generated): Generated => {
  class Pair extends Schema.Class<Pair>("Pair")({ a: part.schema, b: part.schema }) {}
  return { schema: Pair, next: (random, old) => new Pair(fieldsOf(part, random, old), { disableChecks: true }) }
}

/** The members have a field of the same name and of different types. */
const tagged = (part: Generated): Generated => ({
  schema: Schema.Union([
    Schema.TaggedStruct("One", { a: part.schema, b: part.schema, all: Schema.Array(Paid) }),
    Schema.TaggedStruct("Two", { a: part.schema, all: Schema.Array(Plain) })
  ]),
  next: (random, old) =>
    random(2) === 0
      ? { _tag: "One", all: [{ x: 1, cents: 1 }], ...fieldsOf(part, random, old) }
      : { _tag: "Two", all: Object(old).all ?? [], ...fieldsOf(part, random, old) }
})

const array = (part: Generated): Generated => ({
  schema: Schema.Array(part.schema),
  next: (random, old) => {
    const all: ReadonlyArray<unknown> = Array.isArray(old) ? old : []
    const added = vary(part, random, all[random(all.length)])
    return all.toSpliced(random(all.length + 1), random(4) === 0 ? 1 : 0, added)
  }
})

const record = (key: Schema.String) => (part: Generated): Generated => ({
  schema: Schema.Record(key, part.schema),
  next: (random, old) => {
    const [name, all] = [pick(random, names), new Map<string, unknown>(Object.entries(Object(old)))]
    return Object.fromEntries(all.set(name, vary(part, random, all.get(name))))
  }
})

const collections = (key: Generated) =>
  [
    (part: Generated): Generated => ({
      schema: Schema.HashMap(key.schema, part.schema),
      next: (random, old) => {
        const all = HashMap.isHashMap(old) ? old : HashMap.empty<unknown, unknown>()
        const added = key.next(random)
        const value = vary(part, random, Option.getOrUndefined(HashMap.get(all, added)))
        return HashMap.set(random(4) === 0 ? HashMap.remove(all, key.next(random)) : all, added, value)
      }
    }),
    (part: Generated): Generated => ({
      schema: Schema.ReadonlyMap(key.schema, part.schema),
      next: (random, old) => new Map(old instanceof Map ? old : []).set(key.next(random), part.next(random))
    }),
    (): Generated => ({
      schema: Schema.HashSet(key.schema),
      next: (random, old) => {
        const all = HashSet.isHashSet(old) ? old : HashSet.empty<unknown>()
        return HashSet.add(HashSet.add(HashSet.remove(all, key.next(random)), key.next(random)), key.next(random))
      }
    }),
    (): Generated => ({
      schema: Schema.ReadonlySet(key.schema),
      next: (random, old) => new Set(old instanceof Set ? old : []).add(key.next(random))
    })
  ] as const

const sorted = (part: Generated): Generated => ({
  schema: SortedMap.schema(Schema.Int, part.schema),
  next: (random, old) => {
    const [all, key] = [SortedMap.isSortedMap(old) ? old : SortedMap.empty<SortedMap.Key, unknown>(), random(5)]
    return SortedMap.set(all, key, vary(part, random, Option.getOrUndefined(SortedMap.get(all, key))))
  }
})

const option = (part: Generated): Generated => ({
  schema: Schema.Option(part.schema),
  next: (random, old) =>
    random(5) === 0
      ? Option.none()
      : Option.some(vary(part, random, Option.isOption(old) ? Option.getOrUndefined(old) : undefined))
})

const result = (part: Generated): Generated => ({
  schema: Schema.Result(part.schema, Schema.String),
  next: (random) => random(5) === 0 ? Result.fail("no") : Result.succeed(part.next(random))
})

const nullable = (part: Generated): Generated => ({
  schema: Schema.NullOr(part.schema),
  next: (random, old) => random(5) === 0 ? null : part.next(random, old ?? undefined)
})

export const generate = (random: Random, depth: number, innermost?: Generated): Generated => {
  if (depth === 0) return innermost ?? pick(random, leaves)
  const records = [record(Schema.String), record(Schema.String.check(Schema.isMaxLength(3)))] as const
  const wrap = pick(random, [
    struct,
    instance,
    tagged,
    array,
    sorted,
    option,
    result,
    (part: Generated) => nullable(struct(part)),
    ...records,
    ...collections(pick(random, keys))
  ])
  return wrap(generate(random, depth - 1, innermost))
}

/** Describes types, key order, negative zero and shared objects, but not the order of hash collections. */
export const observe = (value: unknown, seen = new Set<unknown>()): string => {
  if (typeof value !== "object" || value === null) {
    return Object.is(value, -0) ? "-0" : `${typeof value}:${String(value)}`
  }
  if (Option.isOption(value) && Option.isNone(value)) return "none"
  const mark = seen.has(value) ? "shared " : ""
  seen.add(value)
  const all = (parts: Iterable<unknown>) => Array.from(parts, (part) => observe(part, seen))
  if (HashMap.isHashMap(value) || HashSet.isHashSet(value)) return `${mark}hashed(${all(value).toSorted().join()})`
  if (Duration.isDuration(value) || DateTime.isDateTime(value)) return JSON.stringify(value)
  const type = mark + (value.constructor?.name ?? "no prototype")
  if (value instanceof Cached) {
    // A frozen instance takes no cache from outside.
    Reflect.set(value, "cache", [value])
    return `${type}(${observe(value.order, seen)})`
  }
  if (value instanceof Failed) return `${type}(${all([value.message, value.cause]).join()})`
  if (value instanceof Money) return `${type}(${value.price})`
  if (value instanceof Date) return `${type}(${value.getTime()})`
  const isIterable = Array.isArray(value) || value instanceof Map || value instanceof Set ||
    SortedMap.isSortedMap(value) || Chunk.isChunk(value)
  return `${type}(${all(isIterable ? value : Object.entries(value)).join()})`
}

/** The capabilities of a machine apart from the seal, so that it accepts what older releases accept. */
export const unsealed = ({ abilities = [] }: { readonly abilities?: ReadonlyArray<string> | undefined }) =>
  abilities.filter((name) => name !== "effect-raft/sealed-handlers")

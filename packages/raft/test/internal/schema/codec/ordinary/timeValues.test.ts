import { assert, it } from "@effect/vitest"
import { BigDecimal, DateTime, Duration, Effect, Equal, Option, Schema } from "effect"
import { vi } from "vitest"
import { isSurelyEqual } from "../../../../../src/internal/schema/codec/ordinary/timeValues.ts"
import * as Normalize from "../../../../../src/internal/state/normalize/normalize.ts"

type Codec = Schema.Codec<unknown, unknown>

const samples: ReadonlyArray<readonly [what: string, Codec, make: (n: number) => unknown]> = [
  ["a Date", Schema.Date, (n) => new Date(n)],
  ["a UTC time", Schema.DateTimeUtc, (n) => DateTime.makeUnsafe(n)],
  ["a time from a string", Schema.DateTimeUtcFromString, (n) => DateTime.makeUnsafe(n)],
  ["a time in a named zone", Schema.DateTimeZoned, (n) => DateTime.makeZonedUnsafe(n, { timeZone: "Europe/Rome" })],
  ["a time with an offset", Schema.DateTimeZoned, (n) => DateTime.makeZonedUnsafe(1, { timeZone: n * 60_000 })],
  ["a duration", Schema.Duration, (n) => Duration.millis(n)],
  ["a duration from nanoseconds", Schema.DurationFromNanos, (n) => Duration.nanos(BigInt(n) * 1_000_000n)],
  ["a decimal", Schema.BigDecimal, (n) => BigDecimal.make(BigInt(n), 2)]
]

it.each(samples)("normalization adds no entry to a WeakMap for %s", (_, schema, make) => {
  class Row extends Schema.Class<Row>("Row")({ plain: schema, nullable: Schema.OptionFromNullOr(schema) }) {}
  const list = Schema.Array(Row).pipe(Schema.withDecodingDefaultKey(Effect.succeed([])))
  const accept = Normalize.make(Schema.Struct({ row: Schema.Option(Row), list }).ast)
  const rowOf = (n: number) => new Row({ plain: make(n), nullable: Option.some(make(n)) })
  const store = (n: number) =>
    accept(undefined, { row: Option.some(rowOf(n)), list: [rowOf(n)] }, { invalid: undefined })
  const prototype: unknown = Object.getPrototypeOf(make(1))

  const set = vi.spyOn(WeakMap.prototype, "set")
  try {
    store(1)
    assert.isEmpty(set.mock.calls.filter(([key]) => Object.getPrototypeOf(key) === prototype))
  } finally {
    set.mockRestore()
  }
})

it("compares dates, durations and decimals as Equal.equals does", () => {
  const values = () =>
    samples.flatMap(([, , make]) => [make(1), make(2)])
      .flatMap((a) => [a, Option.some(a), [a], [a, 1], { a }, { a, b: undefined }, new Map([[1, a]]), new Set([a])])
  const others = values()
  for (const one of values()) {
    assert.deepStrictEqual(others.map((other) => isSurelyEqual(one, other)), others.map(Equal.equals(one)))
  }
})

it("compares a FormData or Headers by its entries, even if Effect compares it by reference", () => {
  const form = (value: string) => {
    const data = new FormData()
    data.append("name", value)
    return data
  }
  for (const make of [form, (name: string) => new Headers({ name })]) {
    const list = (value: string) => [Equal.byReferenceUnsafe(make(value))]
    assert.isTrue(isSurelyEqual(list("a"), list("a")))
    assert.isFalse(isSurelyEqual(list("a"), list("b")))
  }
})

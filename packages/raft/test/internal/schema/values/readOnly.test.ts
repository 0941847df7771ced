import { assert, describe, expect, it, vi } from "@effect/vitest"
import { Equal, Hash, Schema } from "effect"
import { inspect, isDeepStrictEqual } from "node:util"
import { mutatorsOf } from "../../../../src/internal/schema/values/mutators.ts"
import { isProtected, protect } from "../../../../src/internal/schema/values/readOnly.ts"

const stored = <A extends object>(value: A): A => (assert.isTrue(protect(value)), value)

const call = (value: object, name: string) => Reflect.apply(Reflect.get(value, name), value, [1, () => 1])

const cases: ReadonlyArray<readonly [string, () => object, Schema.Codec<unknown, unknown>, ReadonlyArray<string>]> = [
  ["Date", () => new Date(5), Schema.Date, ["setTime", "setYear", "setUTCMilliseconds"]],
  ["Map", () => new Map([[1, 2]]), Schema.ReadonlyMap(Schema.Int, Schema.Int), [
    "set",
    "delete",
    "clear",
    "getOrInsert"
  ]],
  ["Set", () => new Set([1]), Schema.ReadonlySet(Schema.Int), ["add", "delete", "clear"]]
]

describe.each(cases)("a stored %s", (type, create, schema, someMutators) => {
  const mutators = mutatorsOf(Object.getPrototypeOf(create()))

  it("equals a new one", () => {
    const value = stored(create())
    assert.strictEqual(Object.getPrototypeOf(value), Object.getPrototypeOf(create()))
    expect(value).toStrictEqual(create())
    assert.isTrue(isDeepStrictEqual(value, create()) && Equal.equals(value, create()))
    for (const view of [Hash.hash, inspect, structuredClone, Schema.encodeSync(Schema.toCodecJson(schema))]) {
      assert.deepStrictEqual<unknown>(view(value), view(create()))
    }
  })

  it("refuses each mutator, which still works on another value", () => {
    assert.includeMembers([...mutators], [...someMutators])
    const value = stored(stored(create()))
    for (const name of mutators) {
      assert.throws(() => call(value, name), TypeError, `Cannot change a read-only ${type} with ${name}()`)
      call(create(), name)
    }
    assert.deepStrictEqual(value, create())
  })

  it("has mutable copies, even if they take its hidden properties", () => {
    const value = stored(create())
    const copies = [structuredClone(value), Object.defineProperties(create(), Object.getOwnPropertyDescriptors(value))]
    for (const copy of copies) {
      for (const name of mutators) call(copy, name)
      assert.isFalse(isProtected(copy))
    }
  })
})

it("a stored collection counts as frozen, so that Immer does not redefine its mutators", () => {
  assert.isFrozen(stored(new Map()))
})

it("a setter keeps its name, its length and its behaviour", () => {
  stored(new Date(0))
  const date = new Date(0)
  assert.deepStrictEqual([date.setUTCHours.name, date.setUTCHours.length], ["setUTCHours", 4])
  assert.strictEqual(date.setUTCSeconds(1), 1000)
  assert.throws(() => Date.prototype.setTime.call(undefined, 0), TypeError, /Date/)
})

it("the date of fake timers is protected", () => {
  vi.useFakeTimers({ toFake: ["Date"] })
  try {
    assert.throws(() => stored(new Date(5)).setTime(1), TypeError, "read-only")
  } finally {
    vi.useRealTimers()
  }
})

it("two copies of the package share the mark, and wrap the setters once", async () => {
  const first = stored(new Date(1))
  const setter = Reflect.get(Date.prototype, "setTime")
  const path = "../../../../src/internal/schema/values/readOnly.ts?copy"
  const copy: { protect: typeof protect; isProtected: typeof isProtected } = await import(path)
  const second = new Date(2)
  assert.isTrue(copy.protect !== protect && copy.protect(second) && copy.isProtected(first))
  assert.throws(() => second.setTime(3), TypeError, "read-only")
  assert.strictEqual(Reflect.get(Date.prototype, "setTime"), setter)
})

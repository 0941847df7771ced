/** Compares the built-ins before and after the package has loaded. The argument names what else the process does. */
import assert from "node:assert/strict"
import nodeCrypto, { getRandomValues, randomBytes, randomFillSync, randomInt, randomUUID } from "node:crypto"
import { mock } from "node:test"
import { setTimeout as namedTimeout } from "node:timers"
import { promisify } from "node:util"
import type * as BuiltIns from "../../../src/internal/primitives/builtIns.ts"
import type * as Clocks from "../../../src/internal/service/seal/entryClock.ts"

const [, , setting] = process.argv
const { Now } = Reflect.get(globalThis, "Temporal")
const { prototype } = Intl.DateTimeFormat
const formatter = new Intl.DateTimeFormat("en", { timeZone: "UTC" })
const owners: ReadonlyArray<object> = [Math, Now, prototype, Object.getPrototypeOf(crypto), nodeCrypto]

const shapeOf = (value: unknown) =>
  typeof value === "function" ? [value.name, value.length, Reflect.ownKeys(value)] : typeof value

const outcomeOf = (call: () => unknown) => {
  try {
    return call()
  } catch (error) {
    return [String(error), Object(error).code]
  }
}

const observe = async () => [
  owners.map((owner) =>
    Object.entries(Object.getOwnPropertyDescriptors(owner)).map(([name, { get, set, value, ...flags }]) => [
      name,
      flags,
      [get, set, value].map(shapeOf)
    ])
  ),
  [
    () => formatter.format(0),
    () => formatter.format(Number.NaN),
    () => [formatter.format === formatter.format, shapeOf(formatter.format), [0].map(formatter.format)],
    () => formatter.formatToParts(0),
    () => prototype.formatToParts.call({}),
    () => Reflect.get(prototype, "format", {}),
    () => Now.plainDateISO("Nowhere"),
    () => Now.zonedDateTimeISO("Asia/Tokyo").offset,
    () => crypto.randomUUID.call({}),
    () => crypto.getRandomValues(new Float64Array(1) as never),
    () => randomInt(7, 8),
    () => randomBytes(-1),
    () => Reflect.construct(randomBytes, [3]).length,
    () => Array.isArray(outcomeOf(() => Reflect.construct(Math.random, [])))
  ].map(outcomeOf),
  (await promisify(randomBytes)(4)).length
]

/** Wraps a method as OpenTelemetry's shimmer does, and returns the function that unwraps it. */
const instrument = (owner: object, name: string, onCall: () => void) => {
  const original = Reflect.get(owner, name)
  Reflect.set(owner, name, function(this: unknown, ...args: ReadonlyArray<unknown>) {
    onCall()
    return Reflect.apply(original, this, args)
  })
  return () => Reflect.set(owner, name, original)
}

const load = async (copy = "") => {
  const { EntryClock }: typeof Clocks = await import(`../../../src/internal/service/seal/entryClock.ts${copy}`)
  const builtIns: typeof BuiltIns = await import(`../../../src/internal/primitives/builtIns.ts${copy}`)
  builtIns.countDraws()
  builtIns.followDate()
  return { clock: new EntryClock(), ...builtIns }
}

let spans = 0
if (setting === "instrumented") instrument(nodeCrypto, "randomInt", () => spans++)
const before = await observe()
const realTimeout = namedTimeout
if (setting === "faked") mock.timers.enable()
if (setting === "edge") process.getBuiltinModule = () => assert.fail("not supported")
const { clock, draws } = await load()
mock.timers.reset()
assert.equal(namedTimeout, realTimeout)
if (setting === "instrumented") {
  const unwrap = instrument(Math, "random", () => spans++)
  const counts = [spans + 2, draws() + 2]
  void [Math.random(), nodeCrypto.randomInt(2)]
  assert.deepEqual([spans, draws()], counts)
  unwrap()
} else {
  assert.deepEqual(await observe(), before)
}

if (setting === "plain") {
  const other = await load("?copy")
  const bytes = new Uint8Array(1)
  const sources = [
    () => Math.random(),
    () => crypto.getRandomValues(bytes),
    () => getRandomValues(bytes),
    () => randomUUID(),
    () => randomBytes(1),
    () => randomInt(2),
    () => randomFillSync(bytes),
    () => crypto.randomUUID()
  ]
  for (const draw of sources) {
    const start = draws()
    draw()
    assert.deepEqual([draws(), other.draws()], [start + 1, start + 1], String(draw))
  }
  assert.deepEqual([other.biased(false, Math.random) < 1e-5, other.biased(true, Math.random) > 1 - 1e-5], [true, true])
  for (const each of [clock, other.clock]) {
    assert.deepEqual(each.at(5, () => [formatter.format(), Now.instant().epochMilliseconds]), ["1/1/1970", 5])
  }
}
if (setting === "frozen") assert.ok(clock.at(5, () => Now.instant().epochMilliseconds) > 1e12)
console.log("unchanged")

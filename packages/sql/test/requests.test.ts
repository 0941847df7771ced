import { assert, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import * as Requests from "../src/internal/client/requests.ts"

it.effect("no two clients send the same seed, also if programs use the same random numbers", () =>
  Effect.gen(function*() {
    const client = Random.withSeed(Requests.make, "same")
    const clients = yield* Effect.replicateEffect(client, 20)
    const requests = yield* Effect.forEach(clients, (make) => make("SELECT random()", [], "rows"))
    assert.strictEqual(new Set(requests.map(({ seed }) => seed)).size, 20)
  }))

it.effect.each([
  [new Date(0), "[object Date]"],
  [undefined, "[object Undefined]"],
  [Symbol("s"), "[object Symbol]"],
  [2n ** 63n, "bigint 9223372036854775808"]
])("a parameter that SQLite cannot store is named: %#", ([param, name]) =>
  Effect.gen(function*() {
    const make = yield* Requests.make
    const { message } = yield* Effect.flip(make("SELECT ?, ?", [1, param], "rows"))
    assert.strictEqual(message, `SQLite cannot store parameter 2: ${String(name)}`)
  }))

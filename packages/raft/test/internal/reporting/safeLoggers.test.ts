/** Tests loggers that throw, for example on a full disk. The node drops the line and continues. */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Context, Effect, Logger, Random, References, Schema } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"
import { settle } from "../../../../../test/fixtures/VirtualTime.ts"
import { withGuardedLoggers } from "../../../src/internal/reporting/safeLoggers.ts"
import * as TypedCluster from "../../clusters/TypedCluster.ts"

const full = Logger.make(() => {
  throw new Error("ENOSPC: no space left on device")
})

const Total = Schema.Int.check(Schema.isLessThan(100))

class Counter extends Replicated.Service<Counter>()("app/Counter", {
  state: Total,
  commands: { Add: Replicated.command({ payload: {}, success: Schema.Int }) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {}

describe("a logger that throws", () => {
  it.effect("receives the line again without the unprintable details", () =>
    Effect.gen(function*() {
      const lines: Array<string> = []
      const reader = Logger.make(({ cause, message }) => void lines.push(`${message}${Cause.pretty(cause)}`))
      const trap = Object.defineProperty(new Error("odd"), "message", {
        get: () => {
          throw new Error("this value cannot be inspected")
        }
      })

      yield* Effect.andThen(Effect.logError("Add threw", Cause.die(trap)), Effect.logInfo("n1 leads")).pipe(
        withGuardedLoggers,
        Effect.provide(Logger.layer([reader]))
      )

      assert.deepStrictEqual(lines, ["Add threw,The details cannot be printed", "n1 leads"])
    }))

  it.effect("does not stop a node", () =>
    TestNodes.seeded(Effect.gen(function*() {
      const nodes = yield* TestNodes.make()
      const first = yield* nodes.awaitLeader
      yield* nodes.stop(first.id)
      const second = yield* nodes.awaitLeader

      assert.notStrictEqual(second.id, first.id)
      for (const { raft } of nodes.running()) assert.isUndefined((yield* raft.status).stopped)
    })).pipe(
      Effect.provide(Logger.layer([full])),
      Effect.provideService(References.MinimumLogLevel, "All")
    ))

  it.effect("does not affect the state: a timed change is applied on every node", () =>
    Effect.gen(function*() {
      const layer = Counter.toLayer(
        0,
        { Add: (total) => [total + 1, total + 1], Total: (total) => total },
        // `due` fails for the new state, which each node logs.
        { due: (total) => total === 50 ? Number.NaN : total === 1 ? 1 : Infinity, onDue: () => 50 }
      )
      const { start } = yield* TypedCluster.make()
      const nodes = yield* Effect.forEach(
        TypedCluster.ids,
        (id, i) => i === 0 ? Effect.provide(start(id, layer), Logger.layer([full])) : start(id, layer)
      )
      const counters = nodes.map((node) => Context.get(node ?? assert.fail("the node is not running"), Counter))

      yield* settle(counters[0]?.Add() ?? Effect.void)
      yield* TestClock.adjust("5 seconds")

      const totals = yield* Effect.forEach(counters, (counter) => counter.Total(undefined, { consistency: "stale" }))
      assert.deepStrictEqual(totals, [50, 50, 50])
    }).pipe(Effect.provideService(References.MinimumLogLevel, "All"), Random.withSeed("throwing loggers")))
})

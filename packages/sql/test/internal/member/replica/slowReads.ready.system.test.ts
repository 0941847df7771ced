/** The rule of `Raft.ready`: its promise about stale queries lasts as long as the fiber that called it. */
import * as Sql from "@effect-raft/sql"
import { assert, it } from "@effect/vitest"
import { Deferred, Effect, Fiber, Layer, Option, Schedule, type Scope } from "effect"
import { eventually } from "../../../../../../test/fixtures/eventually.ts"
import { query, slow, stale, start } from "./SlowMember.ts"

type Step = Effect.Effect<unknown, unknown, Scope.Scope>

/** A way to call `Raft.ready`, and what a stale query does next in the program's fiber. */
type Program = readonly [
  name: string,
  call: (ready: Effect.Effect<void, unknown>) => Step,
  query: "waits" | "overtakes"
]

const withTimeout = (ready: Effect.Effect<void, unknown>) => Effect.timeout(ready, "1 minute")

/** Runs an effect in a root fiber without a scope, as Express, Hono and Next.js do. */
const fromPromise = (effect: Effect.Effect<unknown, unknown>) => Effect.promise(() => Effect.runPromise(effect))

/** Repeats `check` in a fiber of a layer, and returns after the first check. */
const watchdog = Effect.fnUntraced(function*(check: Step) {
  const checked = yield* Deferred.make<void>()
  const loop = Effect.repeat(Effect.andThen(check, Deferred.succeed(checked, undefined)), Schedule.spaced(5))
  yield* Layer.build(Layer.effectDiscard(Effect.forkScoped(loop)))
  yield* Deferred.await(checked)
})

const inFiber = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.flatMap(Effect.forkChild(effect), Fiber.join)

const programs: ReadonlyArray<Program> = [
  ["a check with a timeout", withTimeout, "overtakes"],
  ["a check with a timeout and a scope", (ready) => Effect.scoped(withTimeout(ready)), "overtakes"],
  ["a check in runPromise", fromPromise, "overtakes"],
  ["a check with a timeout in runPromise", (ready) => fromPromise(withTimeout(ready)), "overtakes"],
  ["a check in the fiber and the scope of a request", (ready) => inFiber(Effect.scoped(ready)), "overtakes"],
  ["a script", (ready) => ready, "waits"],
  ["a script that closes a scope", Effect.scoped, "waits"],
  ["a script that builds a layer", (ready) => Layer.build(Layer.effectDiscard(ready)), "waits"],
  ["a script and a later check", (ready) => Effect.andThen(ready, withTimeout(ready)), "waits"],
  ["a watchdog without a timeout", watchdog, "waits"],
  ["a watchdog with a timeout", (ready) => watchdog(withTimeout(ready)), "overtakes"],
  ["a watchdog that has been interrupted", (ready) => Effect.scoped(watchdog(ready)), "overtakes"]
]

// A statement counts as slow only after a second, so the programs share one. 400 writes overfill the apply pipeline.
it.live.each([
  { place: "alone", backlog: 1 },
  { place: "alone", backlog: 400 },
  { place: "behind an apply queue", backlog: 1 },
  { place: "behind an apply queue", backlog: 400 }
])(
  "stale queries wait for a backlog of $backlog while the caller of Raft.ready runs, with a database $place",
  ({ backlog, place }) =>
    Effect.gen(function*() {
      const { log, operator, ready, sql } = yield* start(place === "alone")
      yield* log(slow)
      const slowEntry = (yield* operator.node("n1").status).commit
      yield* Effect.replicateEffect(log("INSERT INTO visits VALUES (1)"), backlog)

      for (const [name, call, expected] of programs) {
        const read = Effect.timeoutOption(stale(query(sql)), expected === "waits" ? "100 millis" : "10 seconds")
        const rows = yield* inFiber(Effect.scoped(Effect.andThen(call(ready), read)))
        assert.deepStrictEqual(Option.getOrUndefined(rows), expected === "waits" ? undefined : [{ n: 0 }], name)
      }

      // A query that has waited sees the whole backlog. One timeout covers it and `Raft.ready`.
      const isReady = yield* Deferred.make<void>()
      const script = Effect.all([ready, Deferred.succeed(isReady, undefined), stale(query(sql))])
      const results = yield* Effect.forkChild(Effect.timeout(script, "5 minutes"))
      yield* Deferred.await(isReady)
      const skip = operator.node("n1").skipEntry!(slowEntry)
      yield* eventually("the slow entry is skipped", skip, { every: 100, within: "5 minutes" })
      assert.deepStrictEqual((yield* Fiber.join(results))[2], [{ n: backlog }])
    }).pipe(Effect.provideService(Sql.StatementTimeout, "5 minutes"), Effect.scoped)
)

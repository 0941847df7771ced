/** How inline queries share the event loop. Each query takes 1.5 ms of a fake clock. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Scheduler } from "effect"
import { maxWaiting, TimeSlices } from "../../../../../src/internal/member/replica/inline/timeSlices.ts"

const make = () => {
  let now = 0
  const forked: Array<Effect.Effect<void>> = []
  const slices = new TimeSlices(() => now, (effect) => void forked.push(effect))
  const ran: Array<string> = []
  const query = (name: string) =>
    slices.run(() => {
      now += 1.5
      ran.push(name)
      return Effect.succeed("inline")
    }, () => Effect.succeed("reader"))
  const start = <A>(effect: Effect.Effect<A>) => Effect.forkChild(effect, { startImmediately: true })
  const nextIteration = Effect.suspend(() => Effect.all(forked.splice(0)))
  return { nextIteration, query, ran, slices, start }
}

it.effect("queries beyond a slice run in later iterations in arrival order, unless they are interrupted", () =>
  Effect.gen(function*() {
    const { nextIteration, query, ran, start } = make()
    for (const name of "ab") yield* start(query(name))
    yield* start(Effect.andThen(query("c"), query("g")))
    const interrupted = yield* start(query("d"))
    for (const name of "ef") yield* start(query(name))
    yield* Fiber.interrupt(interrupted)
    for (const expected of ["ab", "ce", "fg", ""]) {
      assert.strictEqual(ran.splice(0).join(""), expected)
      yield* nextIteration
    }
  }))

it.effect("a query goes to a reader if the queue is full, and closing resumes the waiting queries", () =>
  Effect.gen(function*() {
    const { query, slices, start } = make()
    const fibers = yield* Effect.replicateEffect(start(query("early")), 2 + maxWaiting)
    assert.strictEqual(yield* query("late"), "reader")
    slices.close()
    assert.deepStrictEqual(new Set(yield* Fiber.joinAll(fibers)), new Set(["inline"]))
  }))

it.effect.each(["ends", "is closed"])(
  "a query that yields at any step is not left waiting when the slice %s",
  (event) =>
    Effect.gen(function*() {
      for (let ops = 2; ops <= 10; ops++) {
        const { nextIteration, query, ran, slices, start } = make()
        yield* Effect.all([query("a"), query("b")])
        yield* start(Effect.provideService(query("c"), Scheduler.MaxOpsBeforeYield, ops))
        yield* event === "ends" ? nextIteration : Effect.sync(() => slices.close())
        yield* Effect.replicateEffect(Effect.yieldNow, 50)
        assert.deepStrictEqual(ran, ["a", "b", "c"], `after ${ops} steps`)
      }
    })
)

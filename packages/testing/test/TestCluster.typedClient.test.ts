/** Tests the defects that a typed client receives, and that its node keeps running. */
import * as RunningClock from "@effect-raft/testing/RunningClock"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Exit, Layer, Schedule, Schema } from "effect"
import { MemoryNetwork, MemoryStorage, Raft, Replicated } from "effect-raft"

class Notes extends Replicated.Service<Notes>()("test/Notes", {
  state: Schema.Struct({ count: Schema.Int, last: Schema.Any }),
  commands: {
    Add: Replicated.command({ payload: { note: Schema.Any, weight: Schema.Number }, success: Schema.Number })
  },
  queries: { Count: Replicated.query({ success: Schema.Number }) }
}) {
  static readonly layer = Notes.toLayer(
    { count: 0, last: null },
    {
      Add: ({ count }, { note, weight }) => [{ count: count + weight, last: note.toUpperCase() }, count + weight],
      Count: ({ count }) => count
    }
  )
}

const layer = Notes.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "n1" }] } }).pipe(
  Layer.provide(MemoryStorage.layer),
  Layer.provide(MemoryNetwork.layerTransport),
  Layer.provide(MemoryNetwork.layer())
)

const retryUntilLeader = <A>(effect: Effect.Effect<A, Replicated.RequestError>) =>
  Effect.retry(effect, { while: ({ _tag }) => _tag === "NotLeader", schedule: Schedule.spaced("20 millis") })

const defectOf = (exit: Exit.Exit<unknown, unknown>): string =>
  Exit.isFailure(exit) && Cause.hasDies(exit.cause) ? String(Cause.squash(exit.cause)) : assert.fail(String(exit))

const run = <A, E>(effect: Effect.Effect<A, E, Notes | Raft.Raft>) =>
  effect.pipe(Effect.provide(Layer.provideMerge(Layer.fresh(layer), RunningClock.layer)))

describe("the client of a typed service", () => {
  it.effect("gets a defect if a handler throws or a command is invalid", () =>
    run(
      Effect.gen(function*() {
        const notes = yield* Notes
        const raft = yield* Raft.Raft
        assert.strictEqual(yield* retryUntilLeader(notes.Add({ note: "a", weight: 1 })), 1)
        const { last } = yield* raft.status

        assert.match(defectOf(yield* Effect.exit(notes.Add({ note: undefined, weight: 1 }))), /not written to the log/)
        // Another version may support it.
        assert.strictEqual((yield* Effect.flip(raft.propose(`["Nothing",{}]`)))._tag, "Busy")
        const raw = [`["Add",{"note":1}]`, "text", Uint8Array.of(0xff)]
        for (const command of raw) assert.isString(defectOf(yield* Effect.exit(raft.propose(command))))
        assert.strictEqual((yield* raft.status).last, last)

        assert.match(defectOf(yield* Effect.exit(notes.Add({ note: 5, weight: 1 }))), /TypeError.*toUpperCase/)
        assert.strictEqual(yield* notes.Add({ note: "b", weight: 2 }), 3)
        assert.strictEqual(yield* notes.Count(), 3)
      })
    ))

  it.effect("gets a defect for a state that violates its schema", () =>
    run(
      Effect.gen(function*() {
        const notes = yield* Notes
        yield* retryUntilLeader(notes.Add({ note: "a", weight: 1 }))

        assert.match(defectOf(yield* Effect.exit(notes.Add({ note: "b", weight: 0.5 }))), /fails a check.*count/)
        assert.strictEqual(yield* notes.Count(), 1)
      })
    ))
})

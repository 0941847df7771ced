import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { fromStateMachine } from "../../../../src/internal/hosting/publicBoundary.ts"

const definition = {
  state: Schema.Int,
  commands: { Add: Replicated.command({ payload: {}, success: Schema.Int, version: 2 }) },
  queries: { Next: Replicated.query({ payload: {}, success: Schema.Int }) }
}

class Counter extends Replicated.Service<Counter>()("app/Counter", definition) {}

class Steps implements Replicated.ServiceHandlers<typeof definition> {
  readonly #step = 5

  Add(state: number, _payload: unknown, _at: unknown, now: number) {
    return [this.Next(state), now] as const
  }

  Next(state: number) {
    return state + this.#step
  }
}

const makeMachine = Effect.suspend(() => Replicated.describe([Counter.toLayer(0, new Steps())]).machine)

it.effect("the methods of a class instance serve as handlers", () =>
  Effect.gen(function*() {
    const machine = yield* makeMachine
    const add = { position: { term: 1, index: 1 }, payload: Counter.encodeCommand("Add", {}), now: 7 }
    assert.deepStrictEqual(yield* machine.apply([add]), [7])
    assert.strictEqual(yield* machine.read({ tag: "Next", payload: {} }, 1), 10)
  }))

it.effect("the replay check sees the source text of a method", () =>
  Effect.gen(function*() {
    const sources = (yield* fromStateMachine(yield* makeMachine)).typed?.trace.sources
    assert.include(sources?.get("app/Counter.Add@2"), "this.Next(state)")
  }))

/** Differential test: the seal decides each command as `RejectInvalidStates` does, also on a member that restarts. */
import { assert, it } from "@effect/vitest"
import { Effect, Logger, Schema } from "effect"
import * as Replicated from "effect-raft/Replicated"
import * as Seeds from "../fixtures/Seeds.ts"
import { generate, observe, randomOf, unsealed } from "./Generated.ts"

it.effect.each(Array.from({ length: Seeds.amount(150, 1500, 50) }, (_, round) => round))(
  "schema %i",
  Effect.fnUntraced(function*(count) {
    const round = Seeds.first * 10_000 + count
    const { next, schema } = generate(randomOf(round), 3)
    const Any = Replicated.Service()("test/Any", {
      state: Schema.Array(schema),
      commands: { Next: Replicated.command({}) },
      queries: { Observe: Replicated.query({ success: Schema.String }) }
    })
    const { machine } = Any.toLayer([], {
      // The previous value moves to another place, where it is normalized again.
      Next: (state, _, { index }) => [[next(randomOf(round * 101 + index), state[0]), ...state.slice(0, 1)], undefined],
      Observe: (state) => observe(state)
    })
    const [strict, sealed, restarted] = [yield* machine, yield* machine, yield* machine]
    yield* Effect.all([strict.agree!(unsealed(strict)), sealed.agree!(sealed.abilities!)])
    for (let index = 1; index <= 8; index++) {
      yield* Effect.andThen(restarted.restore(yield* sealed.snapshot), restarted.agree!(sealed.abilities!))
      const command = { position: { term: 1, index }, payload: Any.encodeCommand("Next", {}) }
      const [expected, ...others] = yield* Effect.forEach([strict, sealed, restarted], (member) =>
        Effect.all([
          Effect.map(member.apply([command]), ([reply]) => reply === undefined),
          member.read({ tag: "Observe", payload: {} }, index),
          Effect.sync(() => [...member.keep!()!.bytes()].join())
        ]).pipe(Effect.provideService(Replicated.RejectInvalidStates, member === strict)))
      assert.deepStrictEqual(others, [expected, expected], `round ${round}, command ${index}`)
    }
  }, Effect.provide(Logger.layer([])))
)

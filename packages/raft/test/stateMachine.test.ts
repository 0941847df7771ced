/** Tests the state machine of a typed service without a node. */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Exit, HashMap, Result, Schema, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { CommandFailed, CommandUnsupported, SnapshotUnsupported } from "effect-raft/StateMachine"
import { restoreFrom } from "../src/internal/service/snapshot/restoreState.ts"
import { logged } from "./TypedNodes.ts"

class Full extends Schema.TaggedError<Full>()("Full", {}) {}

const State = Schema.Struct({
  total: Schema.Int,
  names: Schema.HashMap(Schema.String, Schema.Int),
  lists: Schema.Record(Schema.String, Schema.Array(Schema.Int))
})
type State = typeof State.Type

const definition = {
  state: State,
  commands: {
    Add: Replicated.command({ payload: { amount: Schema.Number }, success: Schema.Number, error: Full }),
    Become: Replicated.command({ payload: { part: Schema.String }, success: Schema.Void })
  },
  queries: { Total: Replicated.query({ success: Schema.Number }) }
}
const empty: State = { total: 0, names: HashMap.empty(), lists: {} }

/** States that TypeScript would refuse. */
const wrong: Readonly<Record<string, object>> = {
  "without a collection": { total: 1, lists: {} },
  "with a key of another type": { ...empty, names: HashMap.make([5, 5]) },
  "with a number in place of a record": { ...empty, lists: 5 }
}

const functions = {
  Add: (state: State, { amount }: { readonly amount: number }) =>
    amount > 100
      ? Result.fail(new Full())
      : [{ ...state, total: state.total + amount }, state.total + amount] as const,
  Become: (_: State, { part }: { readonly part: string }) => [wrong[part] as State, undefined] as const,
  Total: ({ total }: State) => total
}
class Totals extends Replicated.Service<Totals>()("test/Totals", definition) {
  static readonly layer = Totals.toLayer(empty, functions)
}

const add = (amount: number) => Totals.encodeCommand("Add", { amount })
const total = { tag: "Total", payload: {} }

/** A state machine, and a function that applies commands to it at once. */
const make = Effect.gen(function*() {
  const machine = yield* Totals.layer.machine
  const apply = (...payloads: ReadonlyArray<Uint8Array>) =>
    machine.apply(payloads.map((payload, place) => ({ position: { term: 1, index: place + 1 }, payload })))
  return { apply, machine }
})

describe("commands that are applied together", () => {
  it.effect("have no effect behind one that the release does not know", () =>
    Effect.gen(function*() {
      const { apply, machine } = yield* make
      const replies = yield* apply(add(1), new TextEncoder().encode(`["Double",{}]`), add(1))
      assert.strictEqual(replies.length, 2)
      assert.instanceOf(replies[1], CommandUnsupported)
      assert.strictEqual(yield* machine.read(total, 3), 1)
    }))

  it.effect("have an effect beside one that is no text", () =>
    Effect.gen(function*() {
      const { apply } = yield* make
      const [first, second, third] = yield* apply(add(1), Uint8Array.of(0xff, 0xfe), add(1))
      assert.deepStrictEqual([first, third], [1, 2])
      assert.instanceOf(second, CommandFailed)
    }))

  it.effect("are logged once if they return a state that fails a check", () => {
    const { layer, lines } = logged()
    return Effect.gen(function*() {
      const { apply } = yield* make
      for (let turn = 0; turn < 3; turn++) yield* apply(add(0.5))
      assert.lengthOf(lines, 1)
    }).pipe(Effect.provide(layer))
  })
})

describe("a command", () => {
  it.effect("fails if it returns a state that fails a check, in services that ask for it", () =>
    Effect.gen(function*() {
      const { apply, machine } = yield* make
      const [, reply] = yield* Effect.provideService(apply(add(7), add(0.5)), Replicated.RefusesInvalidStates, true)
      assert.instanceOf(reply, CommandFailed)
      assert.strictEqual(yield* machine.read(total, 2), 7)
    }))

  it.effect.each(Object.keys(wrong))(
    "fails if it returns a state %s",
    (part) =>
      Effect.gen(function*() {
        const { apply, machine } = yield* make
        const [, reply] = yield* apply(add(7), Totals.encodeCommand("Become", { part }))
        assert.instanceOf(reply, CommandFailed)
        assert.strictEqual(yield* machine.read(total, 2), 7)
      })
  )
})

describe("a snapshot", () => {
  it.effect("lets others run while it is restored", () =>
    Effect.gen(function*() {
      const { machine } = yield* make
      const names = Array.from({ length: 5000 }, (_, place) => [`${place}`, place])
      const text = JSON.stringify({ total: 1, names, lists: {} })
      let turns = 0
      const count = Effect.forever(Effect.andThen(Effect.sync(() => turns++), Effect.yieldNow))
      yield* Effect.race(machine.restore(Stream.succeed(new TextEncoder().encode(text))), count)
      assert.strictEqual(yield* machine.read(total, 1), 1)
      assert.isAbove(turns, 50)
    }))

  it.effect("is of no other release if only the memory was full", () =>
    Effect.gen(function*() {
      const failure = (thrown: Error) => {
        const read = function*(): Generator<"pause", unknown, void> {
          yield "pause"
          throw thrown
        }
        const codec = { encode: () => [], keep: () => ({ form: "", bytes: () => [] }), decode: read, read }
        return Effect.map(
          Effect.exit(restoreFrom("test/Totals", codec, Stream.empty)),
          (exit) => Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
        )
      }
      assert.instanceOf(yield* failure(new RangeError("Array buffer allocation failed")), RangeError)
      assert.instanceOf(yield* failure(new TypeError("another state")), SnapshotUnsupported)
    }))
})

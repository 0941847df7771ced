/** Tests the state machine of a typed service without a node. */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Exit, HashMap, Result, Schema, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { CommandFailed, CommandUnsupported, SnapshotUnsupported } from "effect-raft/StateMachine"
import { restoreFrom } from "../../../../src/internal/service/restore/restoreState.ts"
import { logged } from "../../../clusters/TypedNodes.ts"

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

/** States that TypeScript would reject. */
const wrong: Readonly<Record<string, object>> = {
  "without a collection": { total: 1, lists: {} },
  "with a key of another type": { ...empty, names: HashMap.make([5, 5]) },
  "with a number instead of a record": { ...empty, lists: 5 }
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

/** A state machine, and a function that applies a batch of commands to it. */
const make = Effect.gen(function*() {
  const machine = yield* Totals.layer.machine
  const apply = (...payloads: ReadonlyArray<Uint8Array>) =>
    machine.apply(payloads.map((payload, i) => ({ position: { term: 1, index: i + 1 }, payload })))
  return { apply, machine }
})

describe("commands in one batch", () => {
  it.effect("are not applied after a command that this version does not support", () =>
    Effect.gen(function*() {
      const { apply, machine } = yield* make
      const replies = yield* apply(add(1), new TextEncoder().encode(`["Double",{}]`), add(1))
      assert.strictEqual(replies.length, 2)
      assert.instanceOf(replies[1], CommandUnsupported)
      assert.strictEqual(yield* machine.read(total, 3), 1)
    }))

  it.effect("are applied even if another command is not valid UTF-8", () =>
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
      for (let iteration = 0; iteration < 3; iteration++) yield* apply(add(0.5))
      assert.lengthOf(lines, 1)
    }).pipe(Effect.provide(layer))
  })
})

describe("a command", () => {
  it.effect("fails if it returns a state that fails a check, in services that opt in", () =>
    Effect.gen(function*() {
      const { apply, machine } = yield* make
      const [, reply] = yield* Effect.provideService(apply(add(7), add(0.5)), Replicated.RejectInvalidStates, true)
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
  it.effect("yields to other fibers while it is restored", () =>
    Effect.gen(function*() {
      const { machine } = yield* make
      const names = Array.from({ length: 5000 }, (_, i) => [`${i}`, i])
      const text = JSON.stringify({ total: 1, names, lists: {} })
      let yields = 0
      const count = Effect.forever(Effect.andThen(Effect.sync(() => yields++), Effect.yieldNow))
      yield* Effect.race(machine.restore(Stream.succeed(new TextEncoder().encode(text))), count)
      assert.strictEqual(yield* machine.read(total, 1), 1)
      assert.isAbove(yields, 50)
    }))

  it.effect("is not reported as unsupported if the restore only ran out of memory", () =>
    Effect.gen(function*() {
      const failure = (thrown: Error) => {
        const read = function*(): Generator<"pause", unknown, void> {
          yield "pause"
          throw thrown
        }
        const codec = {
          encode: () => [],
          searchLoss: () => [],
          keep: () => ({ form: "", bytes: () => [] }),
          decode: read,
          read
        }
        return Effect.map(
          Effect.exit(restoreFrom("test/Totals", codec, Stream.empty, "checked")),
          (exit) => Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
        )
      }
      assert.instanceOf(yield* failure(new RangeError("Array buffer allocation failed")), RangeError)
      assert.instanceOf(yield* failure(new TypeError("another state")), SnapshotUnsupported)
    }))
})

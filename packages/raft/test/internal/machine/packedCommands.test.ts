/** Compares the packed batch path with the `apply` and `read` functions that applications may wrap, on random logs. */
import { assert, it } from "@effect/vitest"
import { Clock, Context, Effect, Result, Schema } from "effect"
import * as Entries from "effect-raft/Entries"
import * as Replicated from "effect-raft/Replicated"
import * as Text from "effect-raft/shared/Text"
import type { StateMachine } from "effect-raft/StateMachine"
import { SeededRandom } from "../../../../../test/fixtures/SeededRandom.ts"
import { EngineClock } from "../../../src/internal/clocks/engineClock.ts"
import { SessionStateMachine } from "../../../src/internal/commands/apply/sessionStateMachine.ts"
import { SessionTable } from "../../../src/internal/commands/sessions/sessionTable.ts"
import { fromStateMachine } from "../../../src/internal/hosting/publicBoundary.ts"
import { noForwarding } from "../../fixtures/NoForwarding.ts"

class Pair extends Replicated.Service<Pair>()("test/Pair", {
  state: Schema.Struct({ total: Schema.Int, note: Schema.String }),
  commands: {
    Add: Replicated.command({ payload: { by: Schema.Int }, success: Schema.Int, error: Schema.String }),
    "Say, again": Replicated.command({ payload: { note: Schema.String }, success: Schema.String })
  },
  queries: { Total: Replicated.query({ success: Schema.Int }), Broken: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Pair.toLayer(
    { total: 0, note: "" },
    {
      Add: (state, { by }, { index, term }, now) => {
        if (by === 3) throw new Error("three")
        if (by === 4) return Result.fail("four")
        return [{ ...state, total: state.total + by }, state.total + index + term + now]
      },
      "Say, again": ({ total }, { note }) => [{ total, note }, note + total],
      Total: ({ total }, _, applied, now) => total + applied + now,
      Broken: ({ total }) => {
        throw new Error(`${total}`)
      }
    }
  )
}

const common = [
  ...[1, 2, 3, 4, -7].map((by) => `["Add",{"by":${by}}]`),
  ...["", "a,b", "é", "🙂"].map((note) => JSON.stringify(["Say, again", { note }])),
  "[\"Add\", { \"by\": 1 }]",
  "[\"Add\",{\"by\":1}",
  "[\"Add\",",
  "[\"Add\"",
  ""
]

/** Commands that no version wrote, or only a newer one. They may block the state machine. */
const rare = ["[\"Add\",{\"by\":1,\"more\":2}]", "[\"Add\",{\"by\":1.5}]", "[\"Remove\",{}]"]

/** Applies the entries in batches of random size, and returns all replies and the final state. */
const run = Effect.fnUntraced(
  function*(machine: StateMachine["Service"], entries: Entries.Entries, random: SeededRandom) {
    const node = new SessionStateMachine({
      ...yield* fromStateMachine(machine),
      sessionTable: new SessionTable(),
      forwarding: noForwarding,
      queryTime: { advance: () => {}, now: 0, setDue: () => {} },
      clock: new EngineClock(yield* Clock.Clock),
      context: Context.empty()
    })
    const results: Array<unknown> = []
    for (let from = 1; from <= Entries.last(entries);) {
      const to = Math.min(Entries.last(entries), from + random.between(0, 9))
      const { commands, last, blockedReason, replies } = yield* node.apply(Entries.slice(entries, from, to))
      results.push(...commands.toArray().map(({ position }, i) => [position, replies[i]]), blockedReason)
      if (blockedReason !== undefined) break
      from = last + 1
    }
    for (const tag of ["Total", "Broken", "Unknown"]) {
      results.push(yield* Effect.exit(Effect.suspend(() => node.read({ tag, payload: {} }, 9))))
    }
    return {
      results: results.filter((each) => each !== undefined),
      state: [...machine.keep?.()?.bytes() ?? []].join()
    }
  }
)

it.effect("a packed batch gives the same replies and state as a wrapped state machine", () =>
  Effect.gen(function*() {
    for (let seed = 1; seed <= 100; seed++) {
      const random = new SeededRandom(seed)
      const log = Array.from(
        { length: random.between(1, 30) },
        () => Text.encode(random.between(0, 40) === 0 ? random.pick(rare) : random.pick(common))
      )
      const entries = Entries.commands(1, 2, log)
      const machine = yield* Pair.layer.machine
      const wrapped: typeof machine = {
        ...machine,
        apply: (batch) => machine.apply(batch),
        read: (...query) => machine.read(...query)
      }
      const packed = yield* run(yield* Pair.layer.machine, entries, random)
      assert.deepStrictEqual(packed, yield* run(wrapped, entries, random))
    }
  }))

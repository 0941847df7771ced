/** Compares the way that batches take through a node with the functions that programs may wrap, on random logs. */
import { assert, it } from "@effect/vitest"
import { Clock, Context, Effect, Result, Schema } from "effect"
import * as Entries from "effect-raft/Entries"
import * as Replicated from "effect-raft/Replicated"
import * as Text from "effect-raft/shared/Text"
import type { StateMachine } from "effect-raft/StateMachine"
import { SessionStateMachine } from "../src/internal/commands/sessions/sessionStateMachine.ts"
import { SessionTable } from "../src/internal/commands/sessions/sessionTable.ts"
import { EngineClock } from "../src/internal/driver/engineClock.ts"
import { Chance } from "./Chance.ts"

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

const texts = [
  ...[1, 2, 3, 4, -7].map((by) => `["Add",{"by":${by}}]`),
  ...["", "a,b", "é", "🙂"].map((note) => JSON.stringify(["Say, again", { note }])),
  "[\"Add\", { \"by\": 1 }]",
  "[\"Add\",{\"by\":1}",
  "[\"Add\",",
  "[\"Add\"",
  ""
]

/** What no release of the service has written, or only a later one. It may end what is applied. */
const rare = ["[\"Add\",{\"by\":1,\"more\":2}]", "[\"Add\",{\"by\":1.5}]", "[\"Remove\",{}]"]

/** Applies entries in pieces of any size, and returns all that callers would hear, and the state. */
const run = Effect.fnUntraced(function*(machine: StateMachine["Service"], entries: Entries.Entries, chance: Chance) {
  const node = new SessionStateMachine({
    machine,
    sessionTable: new SessionTable(),
    forwarding: { applied: () => {}, restored: () => {}, setDue: () => {}, timeAdvanced: () => {} },
    feed: undefined,
    queryTime: { advance: () => {}, now: 0, setDue: () => {} },
    clock: new EngineClock(yield* Clock.Clock),
    context: Context.empty()
  })
  const told: Array<unknown> = []
  for (let from = 1; from <= Entries.last(entries);) {
    const to = Math.min(Entries.last(entries), from + chance.between(0, 9))
    const { commands, last, blockedReason: obstacle, replies } = yield* node.apply(Entries.slice(entries, from, to))
    told.push(...commands.toArray().map(({ position }, place) => [position, replies[place]]), obstacle)
    if (obstacle !== undefined) break
    from = last + 1
  }
  for (const tag of ["Total", "Broken", "Unknown"]) {
    told.push(yield* Effect.exit(Effect.suspend(() => node.read({ tag, payload: {} }, 9))))
  }
  return {
    told: told.filter((each) => each !== undefined),
    state: [...machine.keep?.()?.bytes() ?? []].map(Text.decode)
  }
})

it.effect("a batch has the same replies and the same state as its commands in the hands of a program", () =>
  Effect.gen(function*() {
    for (let seed = 1; seed <= 100; seed++) {
      const chance = new Chance(seed)
      const log = Array.from(
        { length: chance.between(1, 30) },
        () => Text.encode(chance.between(0, 40) === 0 ? chance.pick(rare) : chance.pick(texts))
      )
      const entries = Entries.commands(1, 2, log)
      const machine = yield* Pair.layer.machine
      const wrapped: typeof machine = {
        ...machine,
        apply: (batch) => machine.apply(batch),
        read: (...query) => machine.read(...query)
      }
      const packed = yield* run(yield* Pair.layer.machine, entries, chance)
      assert.deepStrictEqual(packed, yield* run(wrapped, entries, chance))
    }
  }))

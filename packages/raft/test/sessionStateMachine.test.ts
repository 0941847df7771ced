/** Nodes read the log in pieces of any size, and their states must not differ for that. */
import { assert, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import * as StateMachine from "effect-raft/StateMachine"
import { join, type EntryMetadata, rowOf } from "../src/internal/commands/entryFormat.ts"
import { SessionStateMachine } from "../src/internal/commands/sessions/sessionStateMachine.ts"
import { SessionTable } from "../src/internal/commands/sessions/sessionTable.ts"
import { EngineClock } from "../src/internal/driver/engineClock.ts"

/** A state with a change that has been due for long, once all members know of it. */
const make = Effect.clockWith((clock) =>
  Effect.sync(() => {
    const done: Array<string> = []
    const machine = {
      ...StateMachine.make({
        apply: () => done.push("command"),
        read: () => 0,
        snapshot: () => new Uint8Array(1),
        restore: () => {},
        keep: () => ({ form: "count", bytes: () => [Uint8Array.of(done.length)] })
      }),
      abilities: ["due"],
      due: (agreed: ReadonlyArray<string>) => agreed.includes("due") ? 0 : Number.POSITIVE_INFINITY,
      wake: () => (done.push("change"), undefined)
    }
    const counting = new SessionStateMachine({
      machine,
      sessionTable: new SessionTable(),
      forwarding: { applied: () => {}, restored: () => {}, setDue: () => {}, timeAdvanced: () => {} },
      feed: undefined,
      queryTime: { advance: () => {}, now: 0, setDue: () => {} },
      clock: new EngineClock(clock),
      context: Context.empty()
    })
    const apply = (first: number, marks: ReadonlyArray<EntryMetadata>) => {
      const { bytes, ends } = join(marks.map(rowOf))
      return counting.apply({ first, runs: [{ start: first, term: 1 }], bytes, ends })
    }
    return { apply, counting, done }
  })
)

it.effect("a change that members learn of comes at the same place, however many entries a node reads at once", () =>
  Effect.gen(function*() {
    const command = Uint8Array.of(1)
    const log: ReadonlyArray<EntryMetadata> = [{ time: 5, command }, { time: 5, agreed: ["due"] }, { time: 6, command }]
    const states = yield* Effect.forEach([1, 2, 3], (size) =>
      Effect.gen(function*() {
        const { apply, done } = yield* make
        for (let first = 1; first <= log.length;) {
          const { last } = yield* apply(first, log.slice(first - 1, first - 1 + size))
          first = last + 1
        }
        return done
      }))
    assert.deepStrictEqual(states, Array.from(states, () => ["command", "change", "command"]))
  }))

it.effect("what members compare has the state, and all that decides which later commands count", () =>
  Effect.gen(function*() {
    const command = Uint8Array.of(1)
    const logs: ReadonlyArray<EntryMetadata> = [
      { command },
      { command, time: 5 },
      { command, agreed: ["lock"] },
      { command, key: Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8) }
    ]
    const kept = yield* Effect.forEach([...logs, ...logs], (marks) =>
      Effect.gen(function*() {
        const { apply, counting } = yield* make
        yield* apply(1, [marks])
        return [...counting.keep?.()?.bytes() ?? []].map((piece) => piece.join()).join(" ")
      }))
    assert.strictEqual(new Set(kept).size, logs.length)

    const { apply, counting } = yield* make
    yield* apply(1, [{ agreed: ["something else"], command }])
    assert.isUndefined(counting.keep?.(), "the ledger has read an entry that the state machine cannot apply")
  }))

/** Tests that the state does not depend on the batch size in which a node reads the log. */
import { assert, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import * as StateMachine from "effect-raft/StateMachine"
import { EngineClock } from "../../../../src/internal/clocks/engineClock.ts"
import { SessionStateMachine } from "../../../../src/internal/commands/apply/sessionStateMachine.ts"
import { type EntryMetadata, join, rowOf } from "../../../../src/internal/commands/entryFormat.ts"
import type { StoredTimers } from "../../../../src/internal/commands/services/hostedMachine.ts"
import { SessionTable } from "../../../../src/internal/commands/sessions/sessionTable.ts"
import { noForwarding } from "../../../fixtures/NoForwarding.ts"

/** A state with an overdue timed change that takes effect once all members support it. */
const makeWith = (storedTimers?: StoredTimers) => Effect.clockWith((clock) =>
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
    const sessionMachine = new SessionStateMachine({
      machine,
      sessionTable: new SessionTable(),
      forwarding: noForwarding,
      queryTime: { advance: () => {}, now: 0, setDue: () => {} },
      clock: new EngineClock(clock),
      context: Context.empty(),
      storedTimers
    })
    const apply = (first: number, metadata: ReadonlyArray<EntryMetadata>) => {
      const { bytes, ends } = join(metadata.map(rowOf))
      return sessionMachine.apply({ first, runs: [{ start: first, term: 1 }], bytes, ends })
    }
    return { apply, sessionMachine, done }
  })
)

const make = makeWith()

it.effect("a timed change that the disk contains is skipped, and marked as skipped", () =>
  Effect.gen(function*() {
    let skipped = 0
    const { apply, done } = yield* makeWith({
      beforeBatch: Effect.void,
      contains: ({ index }) => index <= 1.5,
      markSkipped: () => void skipped++
    })
    yield* apply(1, [{ agreed: ["due"] }])
    yield* apply(2, [{ time: 5 }])
    yield* apply(3, [{ time: 6 }])
    assert.deepStrictEqual({ done, skipped }, { done: ["change"], skipped: 1 })
  }))

it.effect("a newly enabled timed change is applied at the same position for any batch size", () =>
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

it.effect("the state hash covers the state and everything that determines which later commands are applied", () =>
  Effect.gen(function*() {
    const command = Uint8Array.of(1)
    const logs: ReadonlyArray<EntryMetadata> = [
      { command },
      { command, time: 5 },
      { command, agreed: ["lock"] },
      { command, key: Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8) }
    ]
    const kept = yield* Effect.forEach([...logs, ...logs], (metadata) =>
      Effect.gen(function*() {
        const { apply, sessionMachine } = yield* make
        yield* apply(1, [metadata])
        return [...sessionMachine.keep?.()?.bytes() ?? []].map((chunk) => chunk.join()).join(" ")
      }))
    assert.strictEqual(new Set(kept).size, logs.length)

    const { apply, sessionMachine } = yield* make
    yield* apply(1, [{ agreed: ["something else"], command }])
    assert.isUndefined(
      sessionMachine.keep?.(),
      "the session table has read an entry that the state machine cannot apply"
    )
  }))

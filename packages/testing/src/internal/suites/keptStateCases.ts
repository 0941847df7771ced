/**
 * `StateMachineTest` cases for `keep`. Like the divergence check, they compare two captured states only if both can be
 * serialized and have the same `form`.
 */
import { assert } from "@effect/vitest"
import type { Command, KeptState, StateMachine } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { finalReplies } from "./finalReplies.ts"
import { withSeededPlatform } from "./nondeterministicPlatform.ts"

type Machine = StateMachine["Service"]

interface Serialized {
  readonly form: string
  readonly bytes: ReadonlyArray<number>
}

/** Returns undefined if `ready` or `bytes` fails, because a node then skips the comparison. */
const serialize = Effect.fnUntraced(function*(kept: KeptState | undefined, seed: number) {
  if (kept === undefined) return undefined
  yield* kept.ready ?? Effect.void
  // Copy each chunk before reading the next chunk, which may reuse the buffer.
  const read = Effect.sync(() => Array.from(kept.bytes(), (chunk) => [...chunk]).flat())
  return { form: kept.form, bytes: yield* withSeededPlatform(seed, read) }
}, Effect.catchDefect(() => Effect.undefined))

const keepAfter = (machine: Machine, commands: ReadonlyArray<Command>) =>
  Effect.map(finalReplies(machine, commands), () => machine.keep?.())

/** Runs state machines, and passes each captured state to `expect` with the number of commands that it must reflect. */
type Scenario = (
  make: Effect.Effect<Machine>,
  commands: ReadonlyArray<Command>,
  expect: (count: number, kept: KeptState | undefined) => Effect.Effect<void>
) => Effect.Effect<void>

/**
 * Compares a scenario with applying one command at a time. If nothing was compared, returns a reason to skip the test.
 */
const compare = (scenario: Scenario) =>
  Effect.fnUntraced(function*(make: Effect.Effect<Machine>, commands: ReadonlyArray<Command>) {
    const machine = yield* make
    if (machine.keep === undefined) return "the state machine lacks `keep`"
    const states: Array<Serialized | undefined> = []
    for (const command of commands) states.push(yield* serialize(yield* keepAfter(machine, [command]), 1))
    let compared = 0
    yield* scenario(make, commands, (count, kept) =>
      Effect.map(serialize(kept, 2), (found) => {
        const expected = states[count - 1]
        if (expected === undefined || found?.form !== expected.form) return
        compared++
        assert.notInclude(found.form, " ", "the form of `keep`")
        assert.deepStrictEqual(found.bytes, expected.bytes, `the bytes of \`keep\` after command ${count}`)
      }))
    return compared > 0 ? undefined : "`keep` returned no states that can be compared"
  })

type Case = (make: Effect.Effect<Machine>, commands: ReadonlyArray<Command>) => Effect.Effect<string | undefined>

/** The cases by title. */
export const keptStateCases: Readonly<Record<string, Case>> = {
  "keeps equal bytes for equal states, with any batches, clock and random numbers": compare(
    Effect.fnUntraced(function*(make, commands, expect) {
      for (const size of new Set([1, 2, 3, commands.length])) {
        const machine = yield* make
        for (let from = 0; from < commands.length; from += size) {
          const batch = commands.slice(from, from + size)
          const kept = yield* withSeededPlatform(size, Effect.suspend(() => keepAfter(machine, batch)))
          yield* expect(from + batch.length, kept)
        }
      }
    })
  ),

  "keeps equal bytes for equal states after a restore": compare(
    Effect.fnUntraced(function*(make, commands, expect) {
      const machine = yield* make
      for (let count = 1; count <= commands.length; count++) {
        yield* finalReplies(machine, commands.slice(count - 1, count))
        const snapshot = yield* Stream.runCollect(yield* machine.snapshot)
        const other = yield* make
        yield* other.restore(Stream.fromIterable(snapshot))
        yield* expect(count, other.keep?.())
        if (count < commands.length) yield* expect(commands.length, yield* keepAfter(other, commands.slice(count)))
      }
    })
  ),

  "keeps a state that later commands do not change": compare(
    Effect.fnUntraced(function*(make, commands, expect) {
      for (let count = 1; count < commands.length; count++) {
        const machine = yield* make
        const kept = yield* keepAfter(machine, commands.slice(0, count))
        yield* finalReplies(machine, commands.slice(count))
        yield* expect(count, kept)
      }
    })
  )
}

/** Detects an `apply` that starts work and neither waits for it nor returns it. */
import { assert } from "@effect/vitest"
import type { Command, StateMachine } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import { PreventSchedulerYield } from "effect/References"
import { finalReplies } from "../finalReplies.ts"
import { runQueries } from "./observations.ts"

declare const globalThis: { readonly setTimeout: (run: () => void, millis: number) => unknown }

/** Promises follow real time, and not the test's `Clock`. The timer is read now, before a test can install a fake. */
// oxlint-disable-next-line no-restricted-properties
const { setTimeout: realTimer } = globalThis

const pause = (millis: number) => Effect.callback<void>((resume) => void realTimer(() => resume(Effect.void), millis))

/** The milliseconds that late changes get after the last command. */
const finalPause = 10

/** Applies the commands one at a time, and dies if the state changes while no `apply` is running. */
export const expectNoLateChanges = (
  machine: StateMachine["Service"],
  commands: ReadonlyArray<Command>,
  queries: ReadonlyArray<unknown>
): Effect.Effect<void> =>
  Effect.gen(function*() {
    for (const command of commands) {
      const { index } = command.position
      yield* finalReplies(machine, [command])
      // Snapshots do not count, because a store may compact its files in the background.
      const observe = runQueries(machine, queries, index)

      const before = yield* observe
      yield* pause(command === commands.at(-1) ? finalPause : 0)
      const after = yield* observe
      if (Equal.equals(before, after)) continue

      // A value that differs each time it is read, such as a count of queries, is no evidence.
      const again = yield* observe
      if (Equal.equals(after, again)) {
        assert.fail(`the state changed after \`apply\` had returned from entry ${index}. Finish the work in \`apply\``)
      }
    }
    // If the fiber yielded after `apply`, a promise could finish its work before the first observation.
  }).pipe(Effect.provideService(PreventSchedulerYield, true))

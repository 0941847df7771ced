/**
 * Detects an `apply` that finishes after it has returned. A promise or an effect as the reply proves nothing: a
 * blocking pop returns one on purpose, and only a later command completes it. The check therefore never waits for a
 * reply, and fails only if the state changes between two commands.
 */
import { assert } from "@effect/vitest"
import * as Unfinished from "effect-raft/shared/Unfinished"
import type { Command, StateMachine } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Predicate from "effect/Predicate"
import { PreventSchedulerYield } from "effect/References"
import { finalReplies } from "../finalReplies.ts"
import { runQueries, stateOf } from "./observations.ts"

declare const globalThis: { readonly setTimeout: (run: () => void, millis: number) => unknown }

/** Promises follow real time, and not the test's `Clock`. The timer is read now, before a test can install a fake. */
// oxlint-disable-next-line no-restricted-properties
const { setTimeout: realTimer } = globalThis

const pause = (millis: number) => Effect.callback<void>((resume) => void realTimer(() => resume(Effect.void), millis))

/**
 * Spaces out the first commands with unfinished replies. Otherwise a late push and a late pop would fall into the same
 * pause, and cancel each other out.
 */
const spacing = { millis: 20, commands: 25 }

/** The milliseconds that late changes get after the last command, depending on whether any reply was unfinished. */
const finalPause = { suspicious: 100, ordinary: 10 }

/** A generator that is meant for the caller may never end. */
const maxSteps = 100

const isIterator = (value: unknown): value is { readonly next: () => unknown } =>
  Predicate.hasProperty(value, "next") && typeof value.next === "function"

/** Returns the work that a node would drop. A promise has none, because it runs by itself. */
const droppedWorkOf = (reply: unknown): Effect.Effect<unknown, unknown> => {
  if (Unfinished.isEffect(reply)) return reply
  if (!isIterator(reply)) return Effect.void
  return Effect.promise(async () => {
    for (let step = 0; step < maxSteps; step++) await reply.next()
  })
}

/** Runs a reply's work until the scope closes, in a new runtime, so that it has the real clock. */
const start = (reply: unknown) =>
  Effect.acquireRelease(
    Effect.sync(() => Effect.runFork(droppedWorkOf(reply))),
    (fiber) => Effect.sync(() => fiber.interruptUnsafe())
  )

/** Applies the commands one at a time, and dies if the state changes while no `apply` is running. */
export const expectNoLateChanges = (
  machine: StateMachine["Service"],
  commands: ReadonlyArray<Command>,
  queries: ReadonlyArray<unknown>
): Effect.Effect<void> =>
  Effect.gen(function*() {
    let suspects = 0
    for (const command of commands) {
      const { index } = command.position
      const unfinished = (yield* finalReplies(machine, [command])).filter(Unfinished.is)
      suspects += unfinished.length
      // Snapshots count only after an unfinished reply, because a store may compact its files in the background.
      const observe = Effect.all([
        runQueries(machine, queries, index),
        suspects > 0 ? stateOf(machine) : Effect.undefined
      ])

      const before = yield* observe
      yield* Effect.forEach(unfinished, start)
      if (command === commands.at(-1)) yield* pause(suspects > 0 ? finalPause.suspicious : finalPause.ordinary)
      else yield* pause(unfinished.length > 0 && suspects <= spacing.commands ? spacing.millis : 0)
      const after = yield* observe
      if (Equal.equals(before, after)) continue

      // A value that differs each time it is read, such as a snapshot's serial number, is no evidence.
      const again = yield* observe
      if (after.some((value, at) => !Equal.equals(value, before[at]) && Equal.equals(value, again[at]))) {
        assert.fail(`the state changed after \`apply\` had returned from entry ${index}. ${Unfinished.advice}`)
      }
    }
    // If the fiber yielded after `apply`, a promise could finish its work before the first observation.
  }).pipe(Effect.provideService(PreventSchedulerYield, true), Effect.scoped)

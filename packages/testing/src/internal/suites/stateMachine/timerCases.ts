/**
 * `StateMachineTest` cases for `due` and `wake`. They compare replies and query results, and not the values of `due`:
 * a queue that keeps cancelled deadlines is due earlier than its restored copy, and works all the same.
 */
import { assert } from "@effect/vitest"
import type { StateMachine } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { withSeededPlatform } from "../nondeterministicPlatform.ts"
import { orIfNoSnapshots } from "../skippableTest.ts"
import { bytesOf } from "./observations.ts"
import { applyEntry, type Entry, hasTimers, logOf } from "./timeline.ts"

interface Subject {
  readonly machine: Effect.Effect<StateMachine["Service"]>
  readonly commands: ReadonlyArray<Uint8Array>
  readonly queries: ReadonlyArray<unknown>
}

/** Checks a log in which the deadlines accumulate, and a log in which one passes after each command. */
const forEachLog = Effect.fnUntraced(
  function*(subject: Subject, check: (log: ReadonlyArray<Entry>) => Effect.Effect<void>) {
    for (const deadlinesBetween of [0, 1]) {
      const machine = yield* subject.machine
      if (!hasTimers(machine)) return
      yield* check(yield* logOf(machine, subject.commands, deadlinesBetween))
    }
  }
)

const run = ({ machine, queries }: Subject, log: ReadonlyArray<Entry>) =>
  Effect.flatMap(machine, (instance) => Effect.forEach(log, (entry) => applyEntry(instance, entry, queries)))

export const timerCases = (subject: Subject): ReadonlyArray<readonly [title: string, check: Effect.Effect<void>]> => [
  [
    "makes the same timed changes on every node, if it has timers",
    forEachLog(
      subject,
      Effect.fnUntraced(function*(log) {
        const expected = yield* withSeededPlatform(1, run(subject, log))
        const message = "`due` and `wake` must depend only on the state and on `now`"
        for (const seed of [2, 3]) {
          assert.deepStrictEqual(yield* withSeededPlatform(seed, run(subject, log)), expected, message)
        }
      })
    )
  ],
  [
    "keeps its deadlines in a snapshot, if it has timers",
    forEachLog(
      subject,
      Effect.fnUntraced(function*(log) {
        const expected = yield* run(subject, log)
        let machine = yield* subject.machine
        for (const [at, entry] of log.entries()) {
          const snapshot = yield* bytesOf(machine)
          machine = yield* subject.machine
          yield* machine.restore(Stream.fromIterable(snapshot))
          const message = `entry ${entry.index} has other results after a restore. A snapshot must include the ` +
            "deadlines, and `due` must report them after `restore`"
          assert.deepStrictEqual(yield* applyEntry(machine, entry, subject.queries), expected[at], message)
        }
      }, (check) => orIfNoSnapshots(check, undefined))
    )
  ]
]

/** Detects a stored index that `restore` does not move back. */
import { assert } from "@effect/vitest"
import type { Command, StateMachine } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Stream from "effect/Stream"
import { finalReplies } from "../finalReplies.ts"
import { bytesOf, runQueries } from "./observations.ts"

type Machine = StateMachine["Service"]

/**
 * At a start, a node restores its snapshot over the persisted state, and then replays the later commands. A state
 * machine that keeps its last index through the restore skips those commands, and loses them without an error. The
 * snapshot is taken after `count` commands.
 */
export const expectReplay = Effect.fnUntraced(
  function*(make: Effect.Effect<Machine>, all: ReadonlyArray<Command>, queries: ReadonlyArray<unknown>, count: number) {
    const commands = all.slice(count)
    const applied = 1 + all.length
    const changesState = Effect.fnUntraced(function*(machine: Machine) {
      const before = yield* runQueries(machine, queries, applied)
      for (const command of commands) {
        yield* finalReplies(machine, [command])
        if (!Equal.equals(yield* runQueries(machine, queries, applied), before)) return true
      }
      return false
    })
    const prepared = Effect.tap(make, (machine) => finalReplies(machine, all.slice(0, count)))
    const machine = yield* prepared
    const snapshot = yield* bytesOf(machine)
    if (!(yield* changesState(yield* prepared))) return
    yield* finalReplies(machine, commands)
    // A defect loses nothing silently. A state in memory may assert that indexes increase, as they do in one process.
    const replays = yield* Effect.catchDefect(
      Effect.andThen(machine.restore(Stream.fromIterable(snapshot)), changesState(machine)),
      () => Effect.succeed(true)
    )
    assert.isTrue(
      replays,
      "the commands after a restored snapshot were skipped, so a restart loses them. Include the last applied index " +
        "in the snapshot, and replace it in `restore`"
    )
  }
)

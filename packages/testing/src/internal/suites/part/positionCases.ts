/** `PartTest` cases for the position that `wake` stores, and for a position that is stored in a second transaction. */
import { assert } from "@effect/vitest"
import type { StateMachine } from "effect-raft/StateMachine"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { canonicalJson } from "../stateMachine/observations.ts"
import { capabilitiesOf, hasTimers, nextDeadline } from "../stateMachine/timeline.ts"
import { type DiskCase, type Fixture, otherLog } from "./fixture.ts"
import * as KillPoints from "./killPoints.ts"

type Machine = StateMachine["Service"]

/** Follows every sample command. A 32-bit float would also drop this fraction. */
const wakePosition = { term: 1_000_000, index: 123_456_789.5 }

const storeThePosition = "`wake` must store its third argument as the position, including the fraction of the index"

const oneTransaction = "Store the position in the same transaction as the changes"

const positionOf = ({ disk }: Machine) =>
  Effect.map(disk?.position ?? Effect.die("the case needs `disk`"), ({ index, term }) => ({ term, index }))

const observe = (fixture: Fixture) => (machine: Machine) =>
  Effect.all({ position: positionOf(machine), results: fixture.resultsOf(machine) })

/** Returns a directory with the most commands that leave a deadline, and a call of `wake` at that deadline. */
const pendingWake = Effect.fnUntraced(function*(fixture: Fixture) {
  for (let count = fixture.commands.length; count >= 0; count--) {
    const directory = yield* fixture.filled(count)
    const since = fixture.commands[count - 1]?.now ?? 0
    const now = yield* fixture.run(directory, (machine) => Effect.sync(() => nextDeadline(machine, since)))
    if (now === undefined) continue
    // An asynchronous store finishes the write before its next effect.
    const wake = (machine: Machine) =>
      Effect.suspend(() => {
        machine.wake?.(now, capabilitiesOf(machine), wakePosition)
        return positionOf(machine)
      })
    return { count, directory, wake }
  }
  return undefined
})

const noDeadline = "`wake` was not tested, because the commands leave no deadline that survives a restart"

/**
 * Calls `wake`, and returns the directory and the resulting state. Before `wake` had a position, a part could
 * already have `disk` and a `wake` with two parameters that is safe to repeat, so that only gets a warning.
 */
const afterWake = Effect.fnUntraced(function*(fixture: Fixture) {
  if (!(yield* fixture.after(0, (machine) => Effect.succeed(hasTimers(machine))))) return undefined
  const pending = yield* pendingWake(fixture)
  if (pending === undefined) return yield* Effect.as(Effect.logWarning(noDeadline), undefined)
  return yield* fixture.run(
    pending.directory,
    Effect.fnUntraced(function*(machine: Machine) {
      const before = yield* positionOf(machine)
      const after = yield* pending.wake(machine)
      if (after.index === before.index && (yield* fixture.wakeParameters) < 3) {
        return yield* Effect.as(Effect.logWarning(`${storeThePosition}, or a restart can repeat it`), undefined)
      }
      assert.deepStrictEqual(after, wakePosition, storeThePosition)
      return { count: pending.count, directory: pending.directory, state: yield* observe(fixture)(machine) }
    })
  )
})

export const wakeCases: ReadonlyArray<DiskCase> = [
  [
    "stores the position of a `wake` with its changes, if it has timers",
    Effect.fnUntraced(function*(fixture) {
      const woken = yield* afterWake(fixture)
      if (woken === undefined) return
      const found = yield* fixture.run(woken.directory, observe(fixture))
      assert.deepStrictEqual(found, woken.state, `after a restart: ${storeThePosition}`)
    }),
    ["disk"]
  ],
  [
    "includes the position of a `wake` in its snapshot, if it has timers",
    Effect.fnUntraced(function*(fixture) {
      const woken = yield* afterWake(fixture)
      if (woken === undefined) return
      const snapshot = Stream.succeed(yield* fixture.run(woken.directory, fixture.snapshotOf))
      const directory = yield* fixture.directory
      const restore = (machine: Machine) =>
        Effect.andThen(fixture.restore(machine, snapshot), () => observe(fixture)(machine))
      const message = "a snapshot must include the position, with the fraction of the index"
      assert.deepStrictEqual(yield* fixture.run(directory, restore, otherLog), woken.state, message)
      assert.deepStrictEqual(yield* fixture.run(directory, observe(fixture), otherLog), woken.state, message)
    }),
    ["disk"]
  ],
  [
    "drops what a `wake` has removed when it restores a later snapshot, if it has timers",
    Effect.fnUntraced(function*(fixture) {
      const woken = yield* afterWake(fixture)
      if (woken === undefined) return
      const snapshot = Stream.succeed(yield* fixture.run(woken.directory, fixture.snapshotOf))
      // This member has the same commands, but fell behind before the timer fired.
      const found = yield* fixture.after(
        woken.count,
        (machine) => Effect.andThen(fixture.restore(machine, snapshot), () => observe(fixture)(machine)),
        otherLog
      )
      assert.deepStrictEqual(found, woken.state, "`restore` must replace the whole state, and not merge into it")
    }),
    ["disk"]
  ]
]

/** Returns a batch that starts with the first visible change. It has a second command unless that undoes the first. */
const visibleBatch = Effect.fnUntraced(function*(fixture: Fixture) {
  const resultsAfter = (count: number) => Effect.map(fixture.after(count, fixture.resultsOf), canonicalJson)
  const initial = yield* resultsAfter(0)
  for (let from = 0; from < fixture.commands.length; from++) {
    if ((yield* resultsAfter(from + 1)) === initial) continue
    const to = Math.min(from + 2, fixture.commands.length)
    return { from, to: (yield* resultsAfter(to)) === initial ? from + 1 : to }
  }
  return assert.fail("`killsAtEachStatement` needs a command that changes the result of a query")
})

/** The cases of `killsAtEachStatement`. */
export const killCases: ReadonlyArray<DiskCase> = [
  [
    "matches its position when its process is killed at any statement of `apply`",
    Effect.fnUntraced(function*(fixture) {
      const { from, to } = yield* visibleBatch(fixture)
      const directory = yield* fixture.filled(from)
      const copies = yield* KillPoints.during(fixture, directory, (machine) => fixture.apply(machine, from, to))
      for (const copy of copies) {
        yield* fixture.run(copy, (machine) => fixture.expectConsistent(machine, oneTransaction))
      }
    }),
    ["disk"],
    KillPoints.timeout
  ],
  [
    "matches its position when its process is killed at any statement of `wake`, if it has timers",
    Effect.fnUntraced(function*(fixture) {
      if (!(yield* fixture.after(0, (machine) => Effect.succeed(hasTimers(machine))))) return
      const { directory, wake } = (yield* pendingWake(fixture)) ?? assert.fail(noDeadline)
      const reopen = (path: string) =>
        fixture.run(
          path,
          (machine: Machine) =>
            Effect.map(observe(fixture)(machine), (state) => ({
              ...state,
              due: machine.due?.(capabilitiesOf(machine))
            }))
        )
      const before = yield* reopen(directory)
      const copies = yield* KillPoints.during(fixture, directory, wake)
      const after = yield* reopen(directory)
      assert.deepStrictEqual(after.position, wakePosition, storeThePosition)
      for (const copy of copies) {
        const found = yield* reopen(copy)
        const expected = [before, after].find(({ position }) => position.index === found.position.index)
        // A state machine may also fall back to an earlier state, such as the empty one.
        if (expected === undefined) yield* fixture.run(copy, fixture.expectConsistent)
        else assert.deepStrictEqual(found, expected, `the state does not match its position. ${oneTransaction}`)
      }
    }),
    ["disk"],
    KillPoints.timeout
  ]
]

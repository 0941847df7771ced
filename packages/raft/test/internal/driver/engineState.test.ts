/** Tests that a change between steps must pass the engine's invariants. */
import { assert, it } from "@effect/vitest"
import type { State } from "../../../src/engine/data/State.ts"
import * as Engine from "../../../src/engine/Engine.ts"
import * as Journal from "../../../src/engine/Journal.ts"
import { EngineState } from "../../../src/internal/driver/engineState.ts"
import { leading, log, node } from "../../fixtures/Nodes.ts"

const follower = node({ terms: [1, 1, 1], commit: 1 })

const illegal: ReadonlyArray<readonly [name: string, before: State, change: Partial<State>, invariant: string]> = [
  ["a commit index beyond the log", follower, { commit: 4 }, "the commit index is within the log"],
  ["a lower commit index", { ...follower, commit: 3 }, { commit: 2 }, "never decrease"],
  ["a leader's commit without a quorum", leading(), { commit: 1 }, "durable on a quorum"],
  ["a new term", follower, { term: 2 }, "every change to the term or vote is persisted"],
  ["a new entry", follower, { log: log([1, 1, 1, 1]) }, "every change to the log is persisted"]
]

it.each(illegal)("discards %s, wakes the loop and fails its next step", (_, before, change, invariant) => {
  let wakeups = 0
  const current = new EngineState(before, () => void wakeups++)
  current.change((state) => ({ ...state, ...change }))
  assert.strictEqual(current.state, before)
  assert.strictEqual(wakeups, 1)
  assert.throws(() => current.step([]), invariant)
})

it("starts the next step from a legal change, and so does the replay of a journal", () => {
  const lines: Array<string> = []
  const current = new EngineState(follower, assert.fail, Journal.recording((line) => lines.push(line) > 0))
  current.step([])
  current.change((state) => ({ ...state, commit: 3 }))
  const [after, outputs] = current.step([])
  assert.strictEqual(current.state, after)
  assert.deepStrictEqual(outputs, [{ _tag: "Apply", from: 2, to: 3 }])
  assert.deepStrictEqual(Journal.replay(lines.join("\n"), 2).turns[1]?.outputs, outputs)
})

it("rejects an assignment to the state", () => {
  const current = new EngineState(follower, assert.fail)
  assert.throws(() => Object.assign(current, { state: Engine.sleep(follower, 1) }), TypeError)
})

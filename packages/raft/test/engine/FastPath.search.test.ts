import type * as EngineCluster from "@effect-raft/testing/EngineCluster"
import { assert, describe, it } from "@effect/vitest"
import { type Input, Log, Membership, type State, Step } from "effect-raft/engine"
import * as Seeds from "../../../../test/fixtures/Seeds.ts"
import * as Walk from "../../../../test/model/Walk.ts"
import * as FastPath from "../../src/engine/FastPath.ts"
import { append, node, receiveMessage } from "../fixtures/Nodes.ts"
import * as BusyCluster from "./BusyCluster.ts"

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null

/** Deep equality that also compares property order. Most parts of the two values are shared references. */
const isAlike = (left: unknown, right: unknown): boolean => {
  if (Object.is(left, right)) return true
  if (!isObject(left) || !isObject(right) || Array.isArray(left) !== Array.isArray(right)) return false
  const keys = Object.keys(left)
  const others = Object.keys(right)
  return keys.length === others.length
    && keys.every((key, i) => key === others[i] && isAlike(left[key], right[key]))
}

/** The steps that the fast path is designed for. */
const ordinary: Readonly<Record<string, (state: State.State, input: Input.Input) => boolean>> = {
  "a leader receives commands": ({ role }, { _tag }) => role._tag === "Leader" && _tag === "Propose",
  "a follower receives entries that extend its log": ({ log, role }, input) =>
    role._tag === "Follower" && input._tag === "Receive" && input.message._tag === "AppendEntries"
    && input.message.previous.index === log.last && input.message.last > log.last,
  "a follower receives a higher commit index": ({ commit, log, role }, input) =>
    role._tag === "Follower" && input._tag === "Receive" && input.message._tag === "AppendEntries"
    && input.message.last === log.last && input.message.commit > commit,
  "a leader receives an acknowledgement": ({ role }, input) =>
    role._tag === "Leader" && input._tag === "Receive" && input.message._tag === "AppendReply"
    && input.message.accepted && input.message.match > 0
}

/** States in which the fast path always falls back to the rules. */
const unusual: Readonly<Record<string, (state: State.State) => boolean>> = {
  "an election is in progress": ({ role }) => role._tag === "PreCandidate" || role._tag === "Candidate",
  "a leadership transfer is in progress": ({ transfer }) => transfer !== undefined,
  "a snapshot is in progress": ({ snapshotting }) => snapshotting !== undefined,
  "a snapshot was requested": ({ snapshotRequests }) => snapshotRequests.length > 0,
  "an entry is missing": ({ lacks }) => lacks !== undefined,
  "a read index request is pending": ({ forwarded }) => forwarded.length > 0,
  "a read waits for a heartbeat round": ({ role }) => role._tag === "Leader" && role.reads.length > 0,
  "the membership is joint": ({ log, role }) => role._tag === "Leader" && Membership.isJoint(Log.membership(log)),
  "a learner is being promoted": ({ log, role }) => role._tag === "Leader" && Log.membership(log).promoting.length > 0
}

/** Compares the fast path with the rules at every step. */
class Comparison {
  /** The number of ordinary steps handled by the fast path, by case. */
  readonly taken = new Map<string, number>()
  /** The number of fallbacks in unusual states, by case. */
  readonly left = new Map<string, number>()
  steps = 0

  readonly check = (before: State.State, inputs: ReadonlyArray<Input.Input>): void => {
    const short = FastPath.step(before, inputs)
    for (const [name, matches] of Object.entries(unusual)) {
      if (!matches(before)) continue
      assert.isUndefined(short, name)
      count(this.left, name)
    }
    if (short === undefined) return
    this.steps++
    const long = Step.byTheRules(before, inputs)
    if (!isAlike(short, long)) {
      assert.deepStrictEqual(short, long)
      assert.fail("the results are equal, but their property order differs")
    }
    for (const [name, matches] of Object.entries(ordinary)) {
      if (inputs.some((input) => matches(before, input))) count(this.taken, name)
    }
  }
}

const count = (counts: Map<string, number>, name: string): void => {
  counts.set(name, (counts.get(name) ?? 0) + 1)
}

/** Asserts that each case occurred more than `min` times. */
const assertCovered = (counts: ReadonlyMap<string, number>, names: object, min: number): void => {
  for (const name of Object.keys(names)) assert.isAbove(counts.get(name) ?? 0, min, name)
}

describe("the fast path", () => {
  it("matches the rules in a healthy cluster", ({ task }) => {
    const comparison = new Comparison()
    let committed = 0
    const clusters = Seeds.amount(25, 150, 8)
    for (let i = 0; i < clusters; i++) {
      committed += BusyCluster.run(Seeds.first + i, 2000, comparison.check)
    }
    task.meta.counts = { steps: comparison.steps, committed }

    assert.isAbove(comparison.steps, 1300 * clusters)
    assertCovered(comparison.taken, ordinary, 20 * clusters)
  })

  it("falls back on unusual steps and matches the rules on random walks", ({ task }) => {
    const comparison = new Comparison()
    const observe = (event: EngineCluster.Event): void => {
      if (event._tag === "Moved") comparison.check(event.before, event.inputs)
    }
    const walks = Seeds.amount(30, 150)
    for (let seed = Seeds.first; seed < Seeds.first + walks; seed++) {
      Walk.run({ seed, nodes: 1 + (seed % 5), joiners: seed % 3, steps: 400, observe })
    }
    task.meta.counts = { steps: comparison.steps }

    assert.isAbove(comparison.steps, 60 * walks)
    assertCovered(comparison.left, unusual, walks / 3)
  })

  it("falls back on entries that do not extend the log", () => {
    const [follower] = receiveMessage(node({ terms: [1, 1] }), append("n2", 2, [2, 1], []))
    const stepWith = (term: number) =>
      FastPath.step(follower, [
        { _tag: "Receive", now: follower.now, message: append("n2", 2, [2, term], [2]), batch: 1 }
      ])

    assert.isDefined(stepWith(1))
    assert.isUndefined(stepWith(2))
  })

  it("falls back on every step of a node under repair", () => {
    const [follower] = receiveMessage(node(), append("n2", 1, [0, 0], [1, 1]))
    const written = { _tag: "Persisted", now: follower.now, write: follower.durability.issued } as const

    assert.isDefined(FastPath.step(follower, [written]))
    assert.isUndefined(FastPath.step({ ...follower, lost: { term: 1, index: 2 } }, [written]))
  })
})

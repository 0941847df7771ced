/** Tests when a node asks the other members for their states, and that it does no work between. They never answer. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import * as Text from "effect-raft/shared/Text"
import { TestClock } from "effect/testing"
import { EngineClock } from "../src/internal/driver/engineClock.ts"
import { DivergenceCheck, type Options } from "../src/internal/driver/health/divergenceCheck.ts"
import { membership } from "./Nodes.ts"

const start = Effect.fnUntraced(function*(options: Partial<Options>) {
  const clock = yield* Clock.Clock
  /** When n2 was asked, how often the node has wanted its own state, and how often it has looked at the members. */
  const seen = { questions: new Array<number>(), wanted: 0, looks: 0 }
  const send = (to: string, note: Uint8Array) => {
    if (to === "n2" && !Text.decode(note).includes("state")) seen.questions.push(clock.currentTimeMillisUnsafe())
    return true
  }
  let done = 0
  const reach = (index: number) => Effect.andThen(Effect.sync(() => sameState.reached(done = index)), Effect.yieldNow)
  const sameState: DivergenceCheck = new DivergenceCheck({
    id: "n1",
    clock: new EngineClock(clock),
    alarms: { has: () => false, raise: () => {} },
    membership: () => (seen.looks++, membership(["n1", "n2", "n3"])),
    notes: { send, listen: () => {} },
    leaderLastIndex: () => undefined,
    lastAtStart: 5,
    keep: () => ({ form: "a", bytes: () => [] }),
    onHashRequested: () => (seen.wanted++, sameState.reached(done)),
    onDiverged: () => {},
    ...options
  })
  yield* Effect.forkChild(sameState.run, { startImmediately: true })
  return { reach, seen }
})

describe("a node that has applied entries after a start", () => {
  it.effect("asks after pauses that grow, and rests between them", () =>
    Effect.gen(function*() {
      const { reach, seen } = yield* start({})
      yield* reach(5)
      yield* TestClock.adjust(2000)
      // After 100 ms it has only told its own state.
      assert.deepStrictEqual(seen.questions, [300, 700, 1500])
      assert.isBelow(seen.looks, 50)
    }))

  it.effect.each<[string, Partial<Options>, ReadonlyArray<number>]>([
    ["another entry follows", {}, [5, 6]],
    ["that was not all of its log", {}, [4]],
    ["its log was empty", { lastAtStart: 0 }, []],
    ["it is no member", { id: "n4" }, [5]]
  ])("asks for nothing if %s", ([, options, indexes]) =>
    Effect.gen(function*() {
      const { reach, seen } = yield* start(options)
      yield* Effect.forEach(indexes, reach)
      yield* TestClock.adjust(60_000)
      assert.deepStrictEqual([seen.questions, seen.wanted], [[], 0])
    }))
})

it.effect.each(
  [
    ["a follower", undefined],
    ["a leader that waits for answers", 1000]
  ] as const
)("entries do not wake the comparison of %s", ([, last]) =>
  Effect.gen(function*() {
    const { reach, seen } = yield* start({ lastAtStart: 0, leaderLastIndex: () => last })
    const before = seen.looks
    for (let index = 1; index < 100; index++) yield* reach(index)
    assert.strictEqual(seen.looks, before)
  }))

it.effect("a turn without entries does not wake it after a start", () =>
  Effect.gen(function*() {
    const { reach, seen } = yield* start({})
    yield* reach(5)
    yield* TestClock.adjust(1)
    const before = seen.looks
    for (let turn = 0; turn < 100; turn++) yield* reach(5)
    assert.strictEqual(seen.looks, before)
  }))

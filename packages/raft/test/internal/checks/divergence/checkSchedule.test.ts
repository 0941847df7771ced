/** Tests when a node requests state hashes from its peers, which never respond, and that it is idle in between. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Option } from "effect"
import * as Text from "effect-raft/shared/Text"
import { TestClock } from "effect/testing"
import { CheckSchedule } from "../../../../src/internal/checks/divergence/checkSchedule.ts"
import { DivergenceCheck, type Options } from "../../../../src/internal/checks/divergence/divergenceCheck.ts"
import { type Message, messages } from "../../../../src/internal/checks/divergence/hashMessages.ts"
import { EngineClock } from "../../../../src/internal/clocks/engineClock.ts"
import { membership } from "../../../fixtures/Nodes.ts"

const start = Effect.fnUntraced(function*(options: Partial<Options>) {
  const clock = yield* Clock.Clock
  /** The times of requests to n2, the number of local hash requests, and the number of membership reads. */
  const seen = { requests: new Array<number>(), hashRequests: 0, membershipReads: 0 }
  const send = (to: string, note: Uint8Array) => {
    if (to === "n2" && !Text.decode(note).match(/state|hashing/)) seen.requests.push(clock.currentTimeMillisUnsafe())
    return true
  }
  let done = 0
  const reach = (index: number) =>
    Effect.andThen(Effect.sync(() => divergenceCheck.reached(done = index)), Effect.yieldNow)
  const divergenceCheck: DivergenceCheck = new DivergenceCheck({
    id: "n1",
    clock: new EngineClock(clock),
    repairs: false,
    alarms: { all: [], resolve: () => {}, has: () => false, raise: () => {} },
    membership: () => (seen.membershipReads++, membership(["n1", "n2", "n3"])),
    notes: { send, listen: () => {} },
    leaderLastIndex: () => undefined,
    lastAtStart: 5,
    keep: () => ({ form: "a", bytes: () => [] }),
    onHashRequested: () => (seen.hashRequests++, divergenceCheck.reached(done)),
    onDiverged: () => {},
    ...options
  })
  yield* Effect.forkChild(divergenceCheck.run, { startImmediately: true })
  return { reach, seen }
})

describe("a node that has applied its log after startup", () => {
  it.effect("requests hashes with exponential backoff, and is idle in between", () =>
    Effect.gen(function*() {
      const { reach, seen } = yield* start({})
      yield* reach(5)
      yield* TestClock.adjust(2000)
      // After 100 ms it has only sent its own hash.
      assert.deepStrictEqual(seen.requests, [300, 700, 1500])
      assert.isBelow(seen.membershipReads, 50)
    }))

  it.effect("requests a check immediately if another entry follows", () =>
    Effect.gen(function*() {
      const { reach, seen } = yield* start({})
      yield* Effect.forEach([4, 6], reach)
      assert.deepStrictEqual(seen.requests, [0])
    }))

  it.effect.each<[string, Partial<Options>, ReadonlyArray<number>]>([
    ["it has applied only part of its log", {}, [4]],
    ["its log was empty", { lastAtStart: 0 }, []],
    ["it is not a member", { id: "n4" }, [5]]
  ])("requests no hashes if %s", ([, options, indexes]) =>
    Effect.gen(function*() {
      const { reach, seen } = yield* start(options)
      yield* Effect.forEach(indexes, reach)
      yield* TestClock.adjust(60_000)
      assert.deepStrictEqual([seen.requests, seen.hashRequests], [[], 0])
    }))
})

it.effect.each(
  [
    ["a follower", undefined],
    ["a leader that waits for responses", 1000]
  ] as const
)("entries do not wake the divergence check of %s", ([, last]) =>
  Effect.gen(function*() {
    const { reach, seen } = yield* start({ lastAtStart: 0, leaderLastIndex: () => last })
    const before = seen.membershipReads
    for (let index = 1; index < 100; index++) yield* reach(index)
    assert.strictEqual(seen.membershipReads, before)
  }))

it.effect("an iteration without entries does not wake the divergence check after startup", () =>
  Effect.gen(function*() {
    const { reach, seen } = yield* start({})
    yield* reach(5)
    yield* TestClock.adjust(1)
    const before = seen.membershipReads
    for (let iteration = 0; iteration < 100; iteration++) yield* reach(5)
    assert.strictEqual(seen.membershipReads, before)
  }))

it.effect("a process pause during hashing does not suspend the checks", () =>
  Effect.gen(function*() {
    const clock = new EngineClock(yield* Clock.Clock)
    const now = clock.now.bind(clock)
    let [paused, last] = [0, 1]
    clock.now = () => now() + paused
    const bytes = () => (paused = 60_000, [new Uint8Array(1)])
    const keep = () => ({ form: "a", bytes })
    const { reach, seen } = yield* start({ clock, keep, lastAtStart: 0, leaderLastIndex: () => last })
    yield* reach(1)
    yield* TestClock.adjust(2000)
    const before = seen.requests.length
    yield* reach(last = 2)
    yield* TestClock.adjust(15_000)
    assert.isAbove(seen.requests.length, before)
  }))

it("a slow member's hash is charged although a later check has been answered", () => {
  const schedule = new CheckSchedule()
  schedule.charge("n1", 8, 1, 0)
  schedule.charge("n2", 7, 2500, 0)
  assert.strictEqual(schedule.dueAt(9, () => true), 200_000)
})

it("members that hash concurrently do not add up, and a removed member delays no check", () => {
  const schedule = new CheckSchedule()
  for (const [id, took] of [["n1", 1000], ["n2", 1000], ["n3", 2500]] as const) schedule.charge(id, 7, took, 0)
  assert.strictEqual(schedule.dueAt(9, () => true), 200_000)
  schedule.retain(["n1", "n2"])
  assert.strictEqual(schedule.dueAt(9, () => true), 50_000)
})

it("an urgent check ignores the budget, and the next one respects it again", () => {
  const schedule = new CheckSchedule()
  schedule.charge("n1", 7, 2500, 0)
  schedule.isUrgent = true
  assert.strictEqual(schedule.dueAt(8, () => true), 0)
  schedule.onRequested(8, 0)
  assert.strictEqual(schedule.dueAt(9, () => true), 200_000)
})

/** Starts a new node, and plays the part of n2. */
const startWithPeer = Effect.fnUntraced(function*(options: Partial<Options>) {
  const sent: Array<Message> = []
  let listener: Parameters<Options["notes"]["listen"]>[0] = () => {}
  const notes: Options["notes"] = {
    send: (to, note) => to !== "n2" || sent.push(Option.getOrThrow(messages.read(note))) > 0,
    listen: (each) => void (listener = each)
  }
  const { reach } = yield* start({ lastAtStart: 0, notes, ...options })
  const receive = (message: Message) =>
    Effect.andThen(Effect.sync(() => listener(messages.write(message), "n2", false)), TestClock.adjust(500))
  return { reach, receive, sent }
})

it.effect.each([true, false])(
  "a node answers a ping only if it applies entries: %s",
  (isApplying) =>
    Effect.gen(function*() {
      const { receive, sent } = yield* startWithPeer({ isApplying: () => isApplying })
      yield* receive("ping")
      assert.deepStrictEqual(sent, isApplying ? ["pong"] : [])
    })
)

it.effect("a node reports that its state has no hash, so that no member waits for one", () =>
  Effect.gen(function*() {
    const { reach, receive, sent } = yield* startWithPeer({
      keep: () => ({ form: "a", bytes: () => assert.fail("invalid") })
    })
    yield* Effect.andThen(reach(3), receive({ after: 3 }))
    assert.deepStrictEqual(sent, [{ after: 3, parts: [], took: 0 }])
  }))

it.effect("a leader starts no check while a member hashes, and resumes when that member falls silent", () =>
  Effect.gen(function*() {
    let last = 1
    const { reach, receive, sent } = yield* startWithPeer({ leaderLastIndex: () => last })
    yield* Effect.andThen(reach(1), receive({ hashing: 1 }))
    yield* Effect.andThen(reach(last = 2), Effect.replicateEffect(receive({ hashing: 1 }), 10))
    assert.notDeepInclude(sent, { after: 2 })
    yield* TestClock.adjust(2000)
    assert.deepInclude(sent, { after: 2 })
  }))

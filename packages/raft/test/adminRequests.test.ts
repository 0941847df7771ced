import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber } from "effect"
import { Membership } from "effect-raft/engine"
import { AdminRequests, type Outcome } from "../src/internal/driver/requests/adminRequests.ts"
import { defaults } from "../src/RaftConfig.ts"
import { Fatal, MembershipError, NotLeader, TransferError, Unknown } from "../src/RaftError.ts"

const leaderless = { leader: undefined, isAwaited: true }
const led = { leader: "n2", isAwaited: false }

const begin = <A, E>(asked: Effect.Effect<A, E>) => Effect.forkChild(asked, { startImmediately: true })

const change = (operations: AdminRequests) => operations.change({ _tag: "Remove", id: "n3" }, {})
const transfer = (operations: AdminRequests) => operations.transfer("n2", "a test asks for it")
const snapshot = (operations: AdminRequests) => operations.snapshot()
const force = (operations: AdminRequests) =>
  operations.force({ last: { term: 1, index: 1 }, term: 2, membership: Membership.none })

type Ask = (operations: AdminRequests) => Effect.Effect<unknown, unknown>

describe("a request of an operator", () => {
  it.effect("goes to the next leader if the last one has not done it, and nothing is left of it", () =>
    Effect.gen(function*() {
      const operations = new AdminRequests(defaults, () => {})
      const caller = yield* begin(transfer(operations))
      const [asked] = operations.collect(0, false)
      operations.onOutcome({ _tag: "TransferFailed", request: 1, reason: "NotLeader" }, leaderless)
      assert.deepStrictEqual(operations.collect(5, true), [])
      const [again] = operations.collect(10, false)
      assert.deepStrictEqual(again, asked === undefined ? undefined : { ...asked, now: 10 })
      assert.deepStrictEqual(operations.collect(11, false), [])

      operations.onOutcome({ _tag: "TransferDone", request: 1, leader: "n2" }, leaderless)
      assert.strictEqual(yield* Fiber.join(caller), "n2")
      assert.isTrue(operations.callers.isIdle)
      assert.strictEqual(operations.expiry, Number.POSITIVE_INFINITY)
    }))

  it.effect("fails when its own time is over", () =>
    Effect.gen(function*() {
      const operations = new AdminRequests(defaults, () => {})
      const callers = yield* Effect.forEach([0, 100], (now) =>
        Effect.tap(
          begin(Effect.exit(transfer(operations))),
          () => Effect.sync(() => operations.collect(now, false))
        ))
      assert.strictEqual(operations.expiry, defaults.requestTimeout)
      operations.expire(defaults.requestTimeout)
      assert.deepStrictEqual(callers.map((caller) => caller.pollUnsafe() === undefined), [false, true])
      assert.strictEqual(operations.expiry, defaults.requestTimeout + 100)
    }))

  it.effect("fails when the node stops, also if it comes right before that or later", () =>
    Effect.gen(function*() {
      const operations = new AdminRequests(defaults, () => {})
      const ask = Effect.suspend(() => begin(transfer(operations)))
      const early = yield* ask
      assert.isFalse(operations.callers.isIdle)
      const stopped = new Fatal({ reason: "Stopped", cause: new Error("closed") })
      operations.callers.stop(stopped)
      for (const caller of [early, yield* ask]) assert.deepStrictEqual(caller.pollUnsafe(), Exit.fail(stopped))
    }))

  const request = 1
  const unknown = new Unknown({ position: undefined })
  const outcomes: ReadonlyArray<readonly [string, Ask, Outcome, Exit.Exit<unknown, unknown>]> = [
    ["a change that is done", change, { _tag: "ChangeDone", request, index: 7 }, Exit.succeed(7)],
    [
      "a change of another node's cluster",
      change,
      { _tag: "ChangeRefused", request, reason: "NotLeader", detail: "" },
      Exit.fail(new NotLeader({ leader: "n2" }))
    ],
    [
      "a change of an earlier membership",
      change,
      { _tag: "ChangeRefused", request, reason: "Stale", detail: "another one is in force" },
      Exit.fail(new MembershipError({ reason: "Stale", detail: "another one is in force" }))
    ],
    ["a change that another leader may complete", change, { _tag: "ChangeUnknown", request }, Exit.fail(unknown)],
    ["a transfer that is done", transfer, { _tag: "TransferDone", request, leader: "n2" }, Exit.succeed("n2")],
    [
      "a transfer that only the leader can make",
      transfer,
      { _tag: "TransferFailed", request, reason: "NotLeader" },
      Exit.fail(new NotLeader({ leader: "n2" }))
    ],
    [
      "a transfer to a learner",
      transfer,
      { _tag: "TransferFailed", request, reason: "NotVoter" },
      Exit.fail(new TransferError({ reason: "NotVoter" }))
    ],
    ["a snapshot that is written", snapshot, { _tag: "SnapshotDone", request, index: 9 }, Exit.succeed(9)]
  ]
  it.effect.each(outcomes)("is told the outcome of %s", ([, ask, outcome, expected]) =>
    Effect.gen(function*() {
      // Only a request that needs a leader waits for the next one.
      const isOfLeader = "reason" in outcome && outcome.reason === "NotLeader"
      for (const referral of isOfLeader ? [led] : [led, leaderless]) {
        const operations = new AdminRequests(defaults, () => {})
        const caller = yield* begin(ask(operations))
        operations.collect(0, false)
        assert.isFalse(operations.callers.isIdle)
        operations.onOutcome(outcome, referral)
        assert.strictEqual(JSON.stringify(caller.pollUnsafe()), JSON.stringify(expected))
      }
    }))

  const late: ReadonlyArray<readonly [string, Ask, unknown, unknown]> = [
    ["a change", change, unknown, new NotLeader({ leader: undefined })],
    ["a transfer", transfer, new TransferError({ reason: "Timeout" }), new NotLeader({ leader: undefined })],
    // The node does these by itself, so they do not wait for a leader.
    ["a snapshot", snapshot, unknown, unknown],
    ["a forced membership", force, unknown, unknown]
  ]
  it.effect.each(late)(
    "says what came of %s that has no outcome in time, with a leader and without",
    ([, ask, ...errors]) =>
      Effect.gen(function*() {
        for (const [place, error] of errors.entries()) {
          const isAwaited = place === 1
          const operations = new AdminRequests(defaults, () => {})
          const caller = yield* begin(ask(operations))
          const isHeld = isAwaited && errors[0] !== errors[1]
          assert.lengthOf(operations.collect(0, isAwaited), isHeld ? 0 : 1)
          operations.expire(defaults.requestTimeout)
          assert.deepStrictEqual(caller.pollUnsafe(), Exit.fail(error))
          assert.deepStrictEqual(operations.collect(defaults.requestTimeout, false), [])
          operations.onOutcome({ _tag: "SnapshotDone", request, index: 1 }, led)
          assert.isTrue(operations.callers.isIdle)
        }
      })
  )

  it.effect("reaches the next leader in the order in which it was asked for", () =>
    Effect.gen(function*() {
      let turns = 0
      const operations = new AdminRequests(defaults, () => void turns++)
      yield* begin(change(operations))
      operations.collect(0, true)
      yield* begin(transfer(operations))
      assert.deepStrictEqual(operations.collect(5, false).map(({ _tag }) => _tag), [
        "ChangeMembership",
        "TransferLeadership"
      ])
      assert.strictEqual(turns, 2)
    }))

  it.effect("to hand over can be aborted, also while it waits for a leader, and others go on", () =>
    Effect.gen(function*() {
      let turns = 0
      const operations = new AdminRequests(defaults, () => void turns++)
      const [changing, handing] = [yield* begin(change(operations)), yield* begin(transfer(operations))]
      operations.collect(0, true)
      yield* operations.abortTransfer()
      assert.strictEqual(turns, 3)
      assert.deepStrictEqual(operations.collect(1, true), [{ _tag: "AbortTransfer", now: 1 }])
      assert.deepStrictEqual(handing.pollUnsafe(), Exit.fail(new TransferError({ reason: "Aborted" })))
      assert.isUndefined(changing.pollUnsafe())
      assert.lengthOf(operations.collect(2, false), 1)
    }))

  it.effect("for a snapshot that cannot be taken hears why", () =>
    Effect.gen(function*() {
      const operations = new AdminRequests(defaults, () => {}, { progress: () => 0, failure: () => "the disk is full" })
      const taking = yield* begin(snapshot(operations))
      operations.collect(0, false)
      operations.expire(defaults.requestTimeout)
      const error = new Unknown({ position: undefined, reason: "the disk is full" })
      assert.deepStrictEqual(taking.pollUnsafe(), Exit.fail(error))
    }))

  it.effect("for a snapshot has more time as long as a snapshot makes progress", () =>
    Effect.gen(function*() {
      let pieces = 3
      const operations = new AdminRequests(defaults, () => {}, { progress: () => pieces, failure: () => undefined })
      const [taking, changing] = [yield* begin(snapshot(operations)), yield* begin(change(operations))]
      operations.collect(0, false)
      const { requestTimeout } = defaults
      pieces++
      operations.expire(requestTimeout)
      assert.deepStrictEqual([taking.pollUnsafe(), changing.pollUnsafe()], [undefined, Exit.fail(unknown)])
      assert.strictEqual(operations.expiry, 2 * requestTimeout)
      operations.expire(2 * requestTimeout)
      assert.deepStrictEqual(taking.pollUnsafe(), Exit.fail(unknown))
    }))
})

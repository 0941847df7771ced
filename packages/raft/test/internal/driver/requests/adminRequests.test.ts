import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber } from "effect"
import { Membership } from "effect-raft/engine"
import { AdminRequests, type Outcome } from "../../../../src/internal/driver/requests/adminRequests.ts"
import { defaults } from "../../../../src/RaftConfig.ts"
import { Fatal, MembershipError, NotLeader, TransferError, Unknown } from "../../../../src/RaftError.ts"

const leaderless = { leader: undefined, isAwaited: true }
const led = { leader: "n2", isAwaited: false }

const fork = <A, E>(submitted: Effect.Effect<A, E>) => Effect.forkChild(submitted, { startImmediately: true })

const change = (admin: AdminRequests) => admin.change({ _tag: "Remove", id: "n3" }, {})
const transfer = (admin: AdminRequests) => admin.transfer("n2", "requested by a test")
const snapshot = (admin: AdminRequests) => admin.snapshot()
const force = (admin: AdminRequests) =>
  admin.force({ last: { term: 1, index: 1 }, term: 2, membership: Membership.none })

type Submit = (admin: AdminRequests) => Effect.Effect<unknown, unknown>

describe("an admin request", () => {
  it.effect("is resubmitted to the next leader if the previous one did not run it, and is then cleaned up", () =>
    Effect.gen(function*() {
      const admin = new AdminRequests(defaults, () => {})
      const caller = yield* fork(transfer(admin))
      const [submitted] = admin.collect(0, false)
      admin.onOutcome({ _tag: "TransferFailed", request: 1, reason: "NotLeader" }, leaderless)
      assert.deepStrictEqual(admin.collect(5, true), [])
      const [again] = admin.collect(10, false)
      assert.deepStrictEqual(again, submitted === undefined ? undefined : { ...submitted, now: 10 })
      assert.deepStrictEqual(admin.collect(11, false), [])

      admin.onOutcome({ _tag: "TransferDone", request: 1, leader: "n2" }, leaderless)
      assert.strictEqual(yield* Fiber.join(caller), "n2")
      assert.isTrue(admin.callers.isIdle)
      assert.strictEqual(admin.expiry, Number.POSITIVE_INFINITY)
    }))

  it.effect("fails at its own deadline", () =>
    Effect.gen(function*() {
      const admin = new AdminRequests(defaults, () => {})
      const callers = yield* Effect.forEach([0, 100], (now) =>
        Effect.tap(
          fork(Effect.exit(transfer(admin))),
          () => Effect.sync(() => admin.collect(now, false))
        ))
      assert.strictEqual(admin.expiry, defaults.requestTimeout)
      admin.expire(defaults.requestTimeout)
      assert.deepStrictEqual(callers.map((caller) => caller.pollUnsafe() === undefined), [false, true])
      assert.strictEqual(admin.expiry, defaults.requestTimeout + 100)
    }))

  it.effect("fails when the node stops, whether it was submitted before or after", () =>
    Effect.gen(function*() {
      const admin = new AdminRequests(defaults, () => {})
      const submit = Effect.suspend(() => fork(transfer(admin)))
      const early = yield* submit
      assert.isFalse(admin.callers.isIdle)
      const stopped = new Fatal({ reason: "Stopped", cause: new Error("closed") })
      admin.callers.stop(stopped)
      for (const caller of [early, yield* submit]) assert.deepStrictEqual(caller.pollUnsafe(), Exit.fail(stopped))
    }))

  const request = 1
  const unknown = new Unknown({ position: undefined })
  const outcomes: ReadonlyArray<readonly [string, Submit, Outcome, Exit.Exit<unknown, unknown>]> = [
    ["a completed change", change, { _tag: "ChangeDone", request, index: 7 }, Exit.succeed(7)],
    [
      "a change on a non-leader",
      change,
      { _tag: "ChangeRefused", request, reason: "NotLeader", detail: "" },
      Exit.fail(new NotLeader({ leader: "n2" }))
    ],
    [
      "a change based on a stale membership",
      change,
      { _tag: "ChangeRefused", request, reason: "Stale", detail: "another membership is in effect" },
      Exit.fail(new MembershipError({ reason: "Stale", detail: "another membership is in effect" }))
    ],
    ["a change that another leader may complete", change, { _tag: "ChangeUnknown", request }, Exit.fail(unknown)],
    ["a completed transfer", transfer, { _tag: "TransferDone", request, leader: "n2" }, Exit.succeed("n2")],
    [
      "a transfer on a non-leader",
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
    ["a completed snapshot", snapshot, { _tag: "SnapshotDone", request, index: 9 }, Exit.succeed(9)]
  ]
  it.effect.each(outcomes)("returns the outcome of %s", ([, submit, outcome, expected]) =>
    Effect.gen(function*() {
      // Only a request that needs a leader waits for the next one.
      const needsLeader = "reason" in outcome && outcome.reason === "NotLeader"
      for (const leaderHint of needsLeader ? [led] : [led, leaderless]) {
        const admin = new AdminRequests(defaults, () => {})
        const caller = yield* fork(submit(admin))
        admin.collect(0, false)
        assert.isFalse(admin.callers.isIdle)
        admin.onOutcome(outcome, leaderHint)
        assert.strictEqual(JSON.stringify(caller.pollUnsafe()), JSON.stringify(expected))
      }
    }))

  const late: ReadonlyArray<readonly [string, Submit, unknown, unknown]> = [
    ["a change", change, unknown, new NotLeader({ leader: undefined })],
    ["a transfer", transfer, new TransferError({ reason: "Timeout" }), new NotLeader({ leader: undefined })],
    // These run locally, so they do not wait for a leader.
    ["a snapshot", snapshot, unknown, unknown],
    ["a forced reconfiguration", force, unknown, unknown]
  ]
  it.effect.each(late)(
    "returns the right error for %s that times out, with and without a leader",
    ([, submit, ...errors]) =>
      Effect.gen(function*() {
        for (const [index, error] of errors.entries()) {
          const isAwaited = index === 1
          const admin = new AdminRequests(defaults, () => {})
          const caller = yield* fork(submit(admin))
          const isHeld = isAwaited && errors[0] !== errors[1]
          assert.lengthOf(admin.collect(0, isAwaited), isHeld ? 0 : 1)
          admin.expire(defaults.requestTimeout)
          assert.deepStrictEqual(caller.pollUnsafe(), Exit.fail(error))
          assert.deepStrictEqual(admin.collect(defaults.requestTimeout, false), [])
          admin.onOutcome({ _tag: "SnapshotDone", request, index: 1 }, led)
          assert.isTrue(admin.callers.isIdle)
        }
      })
  )

  it.effect("reaches the next leader in submission order", () =>
    Effect.gen(function*() {
      let wakeups = 0
      const admin = new AdminRequests(defaults, () => void wakeups++)
      yield* fork(change(admin))
      admin.collect(0, true)
      yield* fork(transfer(admin))
      assert.deepStrictEqual(admin.collect(5, false).map(({ _tag }) => _tag), [
        "ChangeMembership",
        "TransferLeadership"
      ])
      assert.strictEqual(wakeups, 2)
    }))

  it.effect("for a leadership transfer can be aborted while it waits for a leader, without affecting others", () =>
    Effect.gen(function*() {
      let wakeups = 0
      const admin = new AdminRequests(defaults, () => void wakeups++)
      const [changing, transferring] = [yield* fork(change(admin)), yield* fork(transfer(admin))]
      admin.collect(0, true)
      yield* admin.abortTransfer()
      assert.strictEqual(wakeups, 3)
      assert.deepStrictEqual(admin.collect(1, true), [{ _tag: "AbortTransfer", now: 1 }])
      assert.deepStrictEqual(transferring.pollUnsafe(), Exit.fail(new TransferError({ reason: "Aborted" })))
      assert.isUndefined(changing.pollUnsafe())
      assert.lengthOf(admin.collect(2, false), 1)
    }))

  it.effect("for a snapshot that cannot be taken fails with the reason", () =>
    Effect.gen(function*() {
      const admin = new AdminRequests(defaults, () => {}, { progress: () => 0, failure: () => "the disk is full" })
      const taking = yield* fork(snapshot(admin))
      admin.collect(0, false)
      admin.expire(defaults.requestTimeout)
      const error = new Unknown({ position: undefined, reason: "the disk is full" })
      assert.deepStrictEqual(taking.pollUnsafe(), Exit.fail(error))
    }))

  it.effect("for a snapshot has its deadline extended while the snapshot makes progress", () =>
    Effect.gen(function*() {
      let chunks = 3
      const admin = new AdminRequests(defaults, () => {}, { progress: () => chunks, failure: () => undefined })
      const [taking, changing] = [yield* fork(snapshot(admin)), yield* fork(change(admin))]
      admin.collect(0, false)
      const { requestTimeout } = defaults
      chunks++
      admin.expire(requestTimeout)
      assert.deepStrictEqual([taking.pollUnsafe(), changing.pollUnsafe()], [undefined, Exit.fail(unknown)])
      assert.isAtMost(admin.expiry, 2 * requestTimeout)
      admin.expire(2 * requestTimeout - 1)
      assert.isUndefined(taking.pollUnsafe())
      admin.expire(2 * requestTimeout)
      assert.deepStrictEqual(taking.pollUnsafe(), Exit.fail(unknown))
    }))
})

/** Tests a fetch without a cluster, so that each of its conditions can change alone. */
import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect, Stream } from "effect"
import { Engine, Log, Settings } from "effect-raft/engine"
import { SnapshotUnsupported } from "effect-raft/StateMachine"
import { constFalse, constVoid, identity } from "effect/Function"
import { TestClock } from "effect/testing"
import { CopyMarks } from "../../../../src/internal/checks/divergence/copyMarks.ts"
import { PeerSnapshots } from "../../../../src/internal/checks/repair/peerSnapshots.ts"
import { type Options, StateFetch } from "../../../../src/internal/checks/repair/stateFetch.ts"

const applied = 5
const fetched = { index: 9, term: 1 }
const unreadable = Effect.die(new SnapshotUnsupported({ detail: "a newer state" }))

/** Starts the fetch of n1. Its only peer always supplies a state, and `load` stands for decoding that state. */
const make = Effect.fnUntraced(function*(overrides: Partial<Options> = {}, load = Effect.void) {
  const [state] = Engine.start({ id: "n1", settings: Settings.defaults, seed: 1, now: 0 })
  const clock = yield* Effect.clockWith(Effect.succeed)
  const peers = new PeerSnapshots({ notes: { send: constFalse, listen: constVoid }, isMember: constFalse })
  peers.fetch = () => Effect.succeed({ position: fetched, isVerified: false, bytes: Stream.empty })
  let captures = 0
  const snapshot = Effect.as(Effect.sync(() => captures++), Stream.empty)
  const fetch = new StateFetch({
    peers,
    typed: { onRolledOut: constVoid, snapshot, load: () => load },
    current: { state: { ...state, log: Log.append(state.log, [{ start: 1, term: 1 }], fetched.index, []) } },
    clock: { now: () => clock.currentTimeMillisUnsafe() },
    exporter: { chunkLimit: 100 },
    record: { flush: Effect.void },
    applier: {
      lastApplied: () => applied,
      exclusively: identity,
      isDiverged: constFalse,
      isRestorePending: constFalse,
      onRestored: constVoid
    },
    check: {
      marks: new CopyMarks([], {}),
      awaitsComparison: constFalse,
      compareSoon: constVoid,
      isDisputedWithout: constFalse,
      markAsCopy: constVoid,
      onVerified: constVoid
    },
    members: () => ["n1", "n2"],
    servesReads: () => true,
    awaitsSnapshot: constFalse,
    requireSnapshot: constVoid,
    onBlocked: constVoid,
    ...overrides
  })
  yield* Effect.forkScoped(fetch.run)
  const serve = yield* peers.typedSource!
  const request = (atLeast = applied) => serve("n2", { id: 1, atLeast, offset: 0 })
  return { fetch, request, captures: () => captures }
})

describe("a request for the typed state", () => {
  it.effect.each<[string, Partial<Options>]>([
    ["serves no reads", { servesReads: constFalse }],
    ["awaits a snapshot", { awaitsSnapshot: () => true }],
    ["is not a member that holds state", { members: () => ["n2"] }]
  ])("is rejected by a node that %s", ([, overrides]) =>
    Effect.gen(function*() {
      const { request } = yield* make(overrides)
      assert.strictEqual(yield* request(), "rejected")
    }))

  it.effect("is rejected until the node's own fetch has finished", () =>
    Effect.gen(function*() {
      const { fetch, request } = yield* make()
      fetch.start(applied + 1, "a newer command")
      assert.strictEqual(yield* request(), "rejected")
      fetch.finish()
      assert.propertyVal(yield* request(), "index", applied)
    }))

  it.effect("captures no state that lacks the requested entry", () =>
    Effect.gen(function*() {
      const { captures, request } = yield* make()
      assert.deepStrictEqual([yield* request(applied + 1), captures()], ["rejected", 0])
    }))
})

describe("a fetched state", () => {
  it.effect.each([true, false])(
    "is ahead while it loads, and afterwards only if it is readable: %s",
    (isReadable) =>
      Effect.gen(function*() {
        const loaded = yield* Deferred.make<void>()
        const { fetch } = yield* make({}, Deferred.await(loaded))
        fetch.start(applied + 1, "a newer command")
        yield* TestClock.adjust(10)
        assert.isTrue(fetch.isAhead)
        yield* Deferred.complete(loaded, isReadable ? Effect.void : unreadable)
        yield* TestClock.adjust(10)
        assert.strictEqual(fetch.isAhead, isReadable)
      })
  )

  it.effect("that was unreadable is requested again after five minutes", () =>
    Effect.gen(function*() {
      let loads = 0
      const { fetch } = yield* make({}, Effect.suspend(() => ++loads === 1 ? unreadable : Effect.void))
      fetch.start(applied + 1, "a newer command")
      yield* TestClock.adjust("299 seconds")
      assert.deepStrictEqual([loads, fetch.isBlocked], [1, true])
      yield* TestClock.adjust("10 seconds")
      assert.deepStrictEqual(fetch.end, fetched)
    }))
})

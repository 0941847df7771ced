/** Tests the bounds and the idle cost of a field of leases, on a node that is only a stand-in. */
import { assert, it } from "@effect/vitest"
import { Cause, Effect, Exit, Option, Predicate } from "effect"
import { TestClock } from "effect/testing"
import type { State } from "../../../src/engine/data/State.ts"
import { ChangeNotifier } from "../../../src/internal/commands/changes/changeNotifier.ts"
import { hostAll } from "../../../src/internal/leases/hosting.ts"
import { channel } from "../../../src/internal/leases/messages.ts"
import { maxWaiting } from "../../../src/internal/leases/relay.ts"
import * as Rows from "../../../src/internal/leases/rows.ts"

const maxNoteBytes = 65_536

/** The node is n1. No other member answers. */
const start = Effect.fnUntraced(function*(leader: "n1" | "n2") {
  const feed = new ChangeNotifier()
  const reads: Array<string> = []
  const sizes: Array<number> = []
  /** The batches that were sent, without their repeats. */
  const batches: Array<string> = []
  const seen = new Set<string>()
  const send = (_: string, note: Uint8Array) => {
    const { batch } = Option.getOrThrow(channel.read(note))
    if (!seen.has(batch)) batches.push(batch)
    seen.add(batch)
    return sizes.push(note.length) > 0
  }
  let listener: ((note: Uint8Array, from: string, isClient: boolean) => void) | undefined
  const receive = (batch: string) =>
    listener?.(channel.write({ _tag: "Renew", name: "Fleet.alive", batch, keys: ["a"], tokens: [1] }), "n2", false)
  const value = { alive: Rows.empty }
  const state = { id: "n1", leader, term: 1, role: { _tag: leader === "n1" ? "Leader" : "Follower" } } as State
  const renewals = yield* hostAll({
    cluster: "test",
    state: () => state,
    feed,
    read: (_, { consistency }) => Effect.sync(() => ({ value, asOf: reads.push(consistency) })),
    isCutOff: () => false,
    notes: { send, listen: (each) => void (listener = each) },
    maxNoteBytes,
    alarms: { has: () => false, raise: () => {}, resolve: () => {} }
  }, [{ service: "Fleet", field: "alive", name: "Fleet.alive", query: "renew", expire: () => Effect.never }])
  const outcomes: Array<unknown> = []
  const answer = (exit: Exit.Exit<unknown, unknown>) => {
    const error = Exit.isFailure(exit) && Cause.squash(exit.cause)
    outcomes.push(Predicate.hasProperty(error, "_tag") ? error._tag : exit)
  }
  const renew = (key: string) => renewals.get("renew")?.({ query: undefined, answer }, { key, token: 1 })
  const store = (alive: Rows.Stored) => {
    value.alive = alive
    feed.restored({ term: 1, index: 1 }, [])
  }
  return { batches, outcomes, reads, receive, renew, sizes, store }
})

it.effect("a leader takes read indexes only while the field has leases, and a follower takes none", () =>
  Effect.gen(function*() {
    for (const [leader, expected] of [["n1", 4], ["n2", 0]] as const) {
      const { reads, store } = yield* start(leader)
      yield* TestClock.adjust("1 minute")
      assert.deepStrictEqual(reads.splice(0), ["stale"])
      store(Rows.grant(Rows.empty, "a", 10_000)[0])
      yield* TestClock.adjust(900)
      assert.lengthOf(reads.filter((each) => each === "linearizable"), expected)
      store(Rows.empty)
      yield* TestClock.adjust("1 second")
      reads.length = 0
      yield* TestClock.adjust("1 minute")
      assert.deepStrictEqual(reads, [])
    }
  }))

it.effect("a member bounds the renewals that wait, and the size of its messages", () =>
  Effect.gen(function*() {
    const { outcomes, renew, sizes } = yield* start("n2")
    for (let count = 0; count <= maxWaiting; count++) renew(count < 200 ? "\u0001".repeat(Rows.maxKeyLength) : "a")
    assert.deepStrictEqual(outcomes.splice(0), ["Busy"])
    yield* TestClock.adjust("3 seconds")
    assert.isAtMost(Math.max(...sizes), maxNoteBytes)
    assert.deepStrictEqual([outcomes.length, new Set(outcomes.splice(0))], [maxWaiting, new Set(["NotLeader"])])
    renew("a")
    assert.deepStrictEqual(outcomes, [])
  }))

it.effect("after a burst, steady renewals take ten batches and ten read indexes a second", () =>
  Effect.gen(function*() {
    const [leader, follower] = [yield* start("n1"), yield* start("n2")]
    for (let step = 0; step < 100; step++) {
      if (step === 50) leader.reads.length = follower.batches.length = 0
      leader.receive(String(step))
      follower.renew("a")
      yield* TestClock.adjust(20)
    }
    assert.deepStrictEqual(
      [leader.reads.filter((each) => each === "linearizable").length, follower.batches.length],
      [10, 10]
    )
  }))

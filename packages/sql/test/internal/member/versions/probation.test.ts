/** Who is on probation, and which time counts towards its end. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Raft } from "effect-raft/Raft"
import type { Control, Restriction } from "effect-raft/shared/Restriction"
import { TestClock } from "effect/testing"
import * as Probation from "../../../../src/internal/member/versions/probation.ts"
import { attribute } from "../../../../src/internal/member/versions/sqliteVersions.ts"
import type { VersionGate } from "../../../../src/internal/member/versions/versionGate.ts"
import { Condition } from "../../../../src/internal/member/waiting.ts"

type Node = Pick<Raft["Service"], "peers" | "status">

const runtimeOf = (version: number) => ({ sqlite: `3.${version}`, name: `Node ${version}` })
const recordIn = (phase: string, version = 15) => ({ runtime: runtimeOf(version), phase, last: 0, decided: 0 })
const refusal = () => ({ reason: "a write differs", needs: runtimeOf(15) })

/** The version of each member, or undefined until it connects. IDs with `w` are witnesses, and with `l` learners. */
type Versions = Record<string, number | undefined>

/** Starts the probation of the first member, which runs version 17. By default, the log is in a transition from 15. */
const start = Effect.fnUntraced(function*(
  versions: Versions = { n1: 17, n2: 15, n3: 15 },
  record: object | null = recordIn("opened")
) {
  const changed = new Condition()
  const gate = { own: runtimeOf(17), record: record ?? undefined, until: changed.until } as VersionGate
  const [id, ...others] = Object.keys(versions)
  const members = Object.keys(versions)
    .map((id) => ({ id, isWitness: id.startsWith("w"), role: id.startsWith("l") ? "learner" : "voter" }))
  const peers = Effect.sync(() =>
    others.flatMap((id) => versions[id] === undefined ? [] : { id, attributes: { [attribute]: `3.${versions[id]}` } })
  )
  const restrictions: Array<Restriction | undefined> = []
  const control: Partial<Control> = { restrict: (restriction) => void restrictions.push(restriction) }
  const raft: Record<keyof Node, Effect.Effect<unknown>> = { status: Effect.succeed({ id, members }), peers }
  yield* Probation.start({ raft: raft as Node, gate, control: () => control as Control })
  const stage = () => restrictions.at(-1)?._tag ?? "Serving"
  const change = (fields: Partial<Record<keyof VersionGate, unknown>>) => {
    Object.assign(gate, fields)
    changed.notify()
  }
  const stageAfter = (millis: number) => Effect.map(TestClock.adjust(millis), stage)
  /** Asserts that the member is in the stage for exactly `millis` more, and then serves. */
  const assertLasts = Effect.fnUntraced(function*(expected: string, millis: number) {
    assert.deepStrictEqual([yield* stageAfter(millis - 1), yield* stageAfter(1)], [expected, "Serving"])
  })
  return { assertLasts, change, restrictions, stage, stageAfter }
})

describe("the probation", () => {
  it.effect("does not count the replay before the transition opens", () =>
    Effect.gen(function*() {
      const { assertLasts, change, stageAfter } = yield* start(undefined, recordIn("settled"))
      assert.strictEqual(yield* stageAfter(10_000), "Probation")
      change({ record: recordIn("opened") })
      yield* assertLasts("Probation", 2000)
    }))

  it.effect("does not count the time in which the member waits at a command", () =>
    Effect.gen(function*() {
      const { assertLasts, change, stageAfter } = yield* start()
      yield* stageAfter(500)
      change({ refusal: refusal() })
      assert.strictEqual(yield* stageAfter(10_000), "Probation")
      change({ refusal: undefined })
      yield* assertLasts("Probation", 1500)
    }))

  it.effect("ends once most voters are upgraded", () =>
    Effect.gen(function*() {
      const versions = { n1: 17, n2: 15, n3: 15 }
      const { assertLasts } = yield* start(versions, recordIn("settled"))
      versions.n2 = 17
      yield* assertLasts("Probation", 100)
    }))

  it.effect.each<[string, Versions, string]>([
    ["one of three", { n1: 17, n2: 15, n3: 15 }, "Probation"],
    ["two of three", { n1: 17, n2: 17, n3: 15 }, "Serving"],
    ["all", { n1: 17, n2: 17, n3: 17 }, "Serving"],
    ["two of four", { n1: 17, n2: 17, n3: 15, n4: 15 }, "Serving"],
    ["two of five", { n1: 17, n2: 17, n3: 15, n4: 15, n5: 15 }, "Probation"],
    ["a sole voter", { n1: 17 }, "Serving"],
    ["peers that have not connected", { n1: 17, n2: undefined, n3: undefined }, "Probation"],
    ["three versions without a majority", { n1: 17, n2: 16, n3: 15 }, "Serving"],
    ["three versions with a majority", { n1: 17, n2: 16, n3: 15, n4: 15, n5: 15 }, "Probation"],
    ["a majority that the log does not record", { n1: 17, n2: 16, n3: 16 }, "Probation"],
    ["an old witness", { n1: 17, n2: 15, w3: 15 }, "Serving"],
    ["upgraded learners", { n1: 17, n2: 15, n3: 15, l4: 17, l5: 17 }, "Probation"],
    ["the member is a learner", { l1: 17, n2: 15, n3: 15 }, "Serving"]
  ])(
    "starts at once, and only for a voter against a majority of one version: %s",
    ([, versions, expected]) => Effect.map(start(versions), ({ stage }) => assert.strictEqual(stage(), expected))
  )

  it.effect("spares a member whose log records its own version or none, even after a lost vote", () =>
    Effect.gen(function*() {
      for (const record of [recordIn("opened", 17), null]) {
        const { change, restrictions, stageAfter } = yield* start(undefined, record)
        change({ lostVote: refusal() })
        yield* stageAfter(1000)
        assert.isEmpty(restrictions.filter((each) => each !== undefined))
      }
    }))
})

describe("a suspension", () => {
  it.effect.each([500, 5000])(
    "starts at once with a vote that is lost after %i ms",
    (millis) =>
      Effect.gen(function*() {
        const { assertLasts, change, stageAfter } = yield* start()
        yield* stageAfter(millis)
        change({ lostVote: refusal() })
        assert.strictEqual(yield* stageAfter(0), "Suspended")
        yield* assertLasts("Suspended", 120_000)
      })
  )

  it.effect("starts again with each lost vote, and does not count the rebuild", () =>
    Effect.gen(function*() {
      const { assertLasts, change, stageAfter } = yield* start()
      change({ lostVote: refusal() })
      yield* stageAfter(1000)
      change({ lostVote: refusal(), refusal: refusal() })
      yield* stageAfter(1000)
      change({ refusal: undefined })
      yield* assertLasts("Suspended", 120_000)
    }))
})

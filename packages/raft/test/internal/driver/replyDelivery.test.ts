import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Text from "effect-raft/shared/Text"
import * as StateMachine from "effect-raft/StateMachine"
import { TestClock } from "effect/testing"
import * as TestNodes from "../../../../../test/fixtures/TestNodes.ts"
import { ReplyDelivery } from "../../../src/internal/driver/replyDelivery.ts"

const { result, seeded } = TestNodes

/** A counter whose hash takes half a second, and whose second batch takes two seconds. */
const slowCounter = (step: () => number): StateMachine.StateMachine["Service"] => {
  let sum = 0
  const counter = StateMachine.make({
    apply: () => sum += step(),
    read: () => sum,
    snapshot: () => Text.encode(`${sum}`),
    restore: (bytes) => void (sum = Number(Text.decode(bytes))),
    keep: () => {
      const bytes = [Text.encode(`${sum}`)]
      return { form: "sum", bytes: () => bytes, ready: Effect.sleep(500) }
    }
  })
  return { ...counter, apply: (commands) => Effect.delay(counter.apply(commands), sum === 0 ? 0 : 2000) }
}

it.effect.each(["quarantine", "rebuild"])(
  "a member that is outvoted during a batch discards its replies before the %s",
  (remedy) =>
    seeded(Effect.gen(function*() {
      const steps = new Map<string, number>()
      const repair = remedy === "rebuild" ? { discard: Effect.void } : undefined
      const nodes = yield* TestNodes.make({ machine: (id) => ({ ...slowCounter(() => steps.get(id) ?? 1), repair }) })
      const { id, raft } = yield* nodes.awaitLeader
      yield* TestClock.adjust(3000)
      steps.set(id, 100)
      yield* result(raft.propose("add"))
      yield* TestClock.adjust(200)
      const add = Effect.catch(raft.propose("add"), ({ _tag }) => Effect.succeed(_tag))
      const [reply, { blocked }] = yield* yield* result(
        Effect.all([add, Effect.delay(raft.explain(), 1000)], { concurrency: 2 })
      )
      assert.include(blocked, `${id} has diverged`)
      assert.strictEqual(reply, "Unknown")
    }))
)

it("discards the held replies after 100,000 entries, and holds the later ones", () => {
  const calls: Array<string> = []
  let applied = 0
  const replies = new ReplyDelivery({
    machine: { holdReplies: () => calls.push("hold"), discardReplies: () => calls.push("discard"), notify: () => {} },
    check: { compareSoon: () => {}, quarantine: { phase: "Released", reason: undefined } },
    wake: () => {},
    lastAtStart: 0,
    lastApplied: () => applied,
    status: () => ({ replies: "Hold" })
  })
  for (applied of [500_000, 600_000, 600_001, 600_002]) replies.deliver()
  assert.deepStrictEqual(calls, ["hold", "hold", "discard", "hold"])
})

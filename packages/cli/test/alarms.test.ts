import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Unknown, Unreachable } from "effect-raft/RaftError"
import * as Alarms from "../src/internal/diagnostics/alarms.ts"
import * as FakeNode from "./FakeNode.ts"

const alarms = [{ kind: "disk", about: "n1", message: "it is old", since: 0 }]
const statuses = ["n1", "n2", "n3"].map((id) => FakeNode.statusOf(id, { alarms }))
const refusal = new Unreachable({ node: "n1", reason: "Forbidden", detail: "its options forbid it" })

it.effect("says which alarms are cleared and which nodes have refused", () =>
  Effect.gen(function*() {
    const answers = {
      n1: Effect.fail(refusal),
      n2: Effect.succeed(alarms),
      n3: Effect.fail(new Unknown({ position: undefined }))
    }
    const cluster = FakeNode.clusterOf((id) =>
      FakeNode.make(id, { clearAlarms: () => id === "n1" || id === "n2" ? answers[id] : answers.n3 })
    )
    const { cleared, faults } = yield* Alarms.clearOn(cluster, statuses, "disk")

    assert.deepStrictEqual(cleared.map(({ nodes }) => nodes), [["n2"]])
    assert.strictEqual(faults[0], "n1 cannot be asked: its options forbid it")
    assert.strictEqual(faults.length, 2)

    const { code, sentence } = yield* Effect.flip(Alarms.clearOn(cluster, statuses.slice(0, 1), undefined))
    assert.deepStrictEqual([code, sentence], [2, "Nothing was changed: n1 cannot be asked: its options forbid it"])
    assert.deepStrictEqual(yield* Alarms.clearOn(cluster, statuses, "state"), { cleared: [], faults: [] })
  }))

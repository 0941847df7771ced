import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Unknown, Unreachable } from "effect-raft/RaftError"
import * as Alarms from "../../../src/internal/diagnostics/alarms.ts"
import * as FakeNode from "../../FakeNode.ts"

const alarms = [{ kind: "disk", about: "n1", message: "it is old", since: 0 }]
const statuses = ["n1", "n2", "n3"].map((id) => FakeNode.statusOf(id, { alarms }))
const forbidden = new Unreachable({ node: "n1", reason: "Forbidden", detail: "its options forbid it" })

it.effect("clearing alarms returns the cleared alarms and the failed requests", () =>
  Effect.gen(function*() {
    const responses = {
      n1: Effect.fail(forbidden),
      n2: Effect.succeed(alarms),
      n3: Effect.fail(new Unknown({ position: undefined }))
    }
    const cluster = FakeNode.clusterOf((id) =>
      FakeNode.make(id, { clearAlarms: () => id === "n1" || id === "n2" ? responses[id] : responses.n3 })
    )
    const { cleared, failures } = yield* Alarms.clearOn(cluster, statuses, "disk")

    assert.deepStrictEqual(cleared.map(({ nodes }) => nodes), [["n2"]])
    assert.strictEqual(failures[0], "request to n1 failed: its options forbid it")
    assert.strictEqual(failures.length, 2)

    const { code, sentence } = yield* Effect.flip(Alarms.clearOn(cluster, statuses.slice(0, 1), undefined))
    assert.deepStrictEqual([code, sentence], [2, "Nothing was changed: request to n1 failed: its options forbid it"])
    assert.deepStrictEqual(yield* Alarms.clearOn(cluster, statuses, "state"), { cleared: [], failures: [] })
  }))

import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import * as Failover from "../../../../src/internal/remote/client/failover.ts"
import { makeCommands } from "../../../fixtures/ClientQueues.ts"

/** Sends a command to members that return the given outcomes. Returns the result and the members contacted. */
const outcomeFrom = Effect.fnUntraced(function*(members: Readonly<Record<string, object>>) {
  const contacted: Array<string> = []
  const failover = Failover.make({
    members: () => Object.keys(members),
    request: (member, text) =>
      Effect.sync(() => {
        if (text.includes("\"do\":[]")) return JSON.stringify({ outcomes: [], session: 3, seen: 9 })
        contacted.push(member)
        return JSON.stringify({ outcomes: [members[member]], session: 3, seen: 9, leader: "n1" })
      })
  })
  const send = yield* makeCommands({ failover, requestTimeout: 5000 })
  return { outcome: yield* Effect.exit(send(["app/Counter", "Add", {}])), contacted }
})

describe("a command that was applied", () => {
  it.effect("gets its reply from the member that still caches it", () =>
    Effect.gen(function*() {
      const { contacted, outcome } = yield* outcomeFrom({ n1: { lost: true }, n2: { lost: true }, n3: { ok: 7 } })

      assert.deepStrictEqual(outcome, Exit.succeed(7))
      assert.deepStrictEqual(contacted, ["n1", "n2", "n3"])
    }))

  it.effect("fails with Unknown once every member was tried and none has the reply", () =>
    Effect.gen(function*() {
      const { contacted, outcome } = yield* outcomeFrom({ n1: { lost: true }, n2: { lost: true }, n3: { lost: true } })

      assert.include(String(outcome), "Unknown")
      assert.deepStrictEqual(contacted, ["n1", "n2", "n3"])
    }))
})

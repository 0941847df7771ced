import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import * as Failover from "../src/internal/remote/client/failover.ts"
import { makeCommands } from "./ClientQueues.ts"

/** A client of members that say what became of a command. Returns the outcome, and who was asked. */
const outcomeFrom = Effect.fnUntraced(function*(members: Readonly<Record<string, object>>) {
  const asked: Array<string> = []
  const exchange = Failover.make({
    members: () => Object.keys(members),
    request: (member, text) =>
      Effect.sync(() => {
        // The members are of an earlier release, which opens no session before the first command.
        if (text.includes("\"do\":[]")) return JSON.stringify({ seen: 9 })
        asked.push(member)
        return JSON.stringify({ outcomes: [members[member]], session: 3, seen: 9, leader: "n1" })
      })
  })
  const ask = yield* makeCommands({ failover: exchange, requestTimeout: 5000 })
  return { outcome: yield* Effect.exit(ask(["app/Counter", "Add", {}])), asked }
})

describe("a command that has counted", () => {
  it.effect("is answered by the member that still has the reply", () =>
    Effect.gen(function*() {
      const { asked, outcome } = yield* outcomeFrom({ n1: { lost: true }, n2: { lost: true }, n3: { ok: 7 } })

      assert.deepStrictEqual(outcome, Exit.succeed(7))
      assert.deepStrictEqual(asked, ["n1", "n2", "n3"])
    }))

  it.effect("fails with Unknown once every member was asked and none has the reply", () =>
    Effect.gen(function*() {
      const { asked, outcome } = yield* outcomeFrom({ n1: { lost: true }, n2: { lost: true }, n3: { lost: true } })

      assert.include(String(outcome), "Unknown")
      assert.deepStrictEqual(asked, ["n1", "n2", "n3"])
    }))
})

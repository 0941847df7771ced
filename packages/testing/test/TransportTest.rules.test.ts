import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { readFileSync } from "node:fs"
import { checking, rules } from "../src/internal/suites/transport/rules.ts"

describe("the rules of the transport suite", () => {
  it("are all stated by the interface", () => {
    const source = readFileSync(new URL("../../raft/src/Transport.ts", import.meta.url), "utf8")
    const stated = source.replaceAll(/\n \* +/g, " ")
    for (const [name, rule] of Object.entries(rules)) assert.include(stated, `**${name}.** ${rule}`)
  })

  it.effect("are quoted by a failure, together with the assertion", () =>
    Effect.gen(function*() {
      const failing = checking("Note limit", Effect.sync(() => assert.isTrue(false)))
      const message = String(yield* Effect.catchDefect(failing, Effect.succeed))
      assert.include(message, `breaks the rule "Note limit": ${rules["Note limit"]}`)
      assert.include(message, "expected false to be true")
    }))
})

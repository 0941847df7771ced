import { assert, it } from "@effect/vitest"
import { Cause } from "effect"
import { Failed } from "effect-raft/Storage"

const reset = new Error("ECONNRESET")

it.each([
  { cause: "offline", expected: "offline" },
  { cause: reset, expected: "ECONNRESET" },
  { cause: new Cause.UnknownError(reset, "a promise failed"), expected: "a promise failed: ECONNRESET" },
  { cause: new Error("got ECONNRESET", { cause: reset }), expected: "got ECONNRESET" }
])("Failed names its cause once: $expected", ({ cause, expected }) => {
  assert.strictEqual(new Failed({ operation: "read", path: "db", cause }).message, `read failed on db: ${expected}`)
})

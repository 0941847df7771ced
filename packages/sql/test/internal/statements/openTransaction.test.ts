/** The error of a serialization conflict. */
import { assert, it } from "@effect/vitest"
import { inspect } from "node:util"
import { Conflict, describeStatement } from "../../../src/internal/statements/openTransaction.ts"

it("a conflict names its statement without parameter values or literals", () => {
  const [sql, params] = ["SELECT a FROM t WHERE b = ? AND c = 'secret'", ["secret] secret [secret"]]
  const conflict = new Conflict(describeStatement({ sql, params, form: "rows", bigints: false, at: 0, seed: "" }))
  assert.include(conflict.message, "SELECT a FROM t WHERE b = ? AND c = ?")
  assert.notInclude(inspect(conflict) + JSON.stringify(conflict), "secret")
})

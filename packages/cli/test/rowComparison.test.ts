/** Whether a comparison lets a backup replace older ones. */
import { assert, it } from "@effect/vitest"
import { objectionTo } from "../src/internal/backup/rowComparison.ts"

it("a reachable member without a hash keeps the older backups", () => {
  const equal = { _tag: "Compared", confirmed: ["n1", "n2"], differing: [] } as const
  assert.isUndefined(objectionTo({ ...equal, missing: [] }, "n1"))
  assert.strictEqual(objectionTo({ ...equal, missing: ["n3"] }, "n1"), "n3 returned no hash")
})

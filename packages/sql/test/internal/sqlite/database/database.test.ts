/** Marking a diverged database. */
import { assert, it } from "@effect/vitest"
import { OneDatabase } from "../../../OneDatabase.ts"

it("a database marked for discard accepts a snapshot that it already contains, even with an open transaction", () => {
  const one = new OneDatabase()
  one.database.bindToDisk(7)
  assert.isFalse(one.database.beginRestore(0))
  one.begin().execute("CREATE TABLE t (n)")
  one.database.markForDiscard()
  assert.strictEqual(one.value("SELECT log FROM effect_raft"), -7)
  assert.isTrue(one.database.beginRestore(0))
})

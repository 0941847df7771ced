/** When a slow entry counts as stuck. */
import { assert, it } from "@effect/vitest"
import { vi } from "vitest"
import { batchOf } from "../../../src/internal/sqlite/database/committedBatch.ts"
import * as Codec from "../../../src/internal/statements/protocol/commandCodec.ts"
import { StuckApply } from "../../../src/internal/workers/stuckApply.ts"
import { command, request } from "../../OneDatabase.ts"

const [index, insert] = [request("CREATE UNIQUE INDEX i ON t (a)"), request("INSERT INTO t SELECT * FROM u")]

it.each(
  [
    ["a bulk insert", 30_000, command(insert)],
    ["VACUUM", 3_600_000, { kind: "vacuum" }],
    ["a migration with an index", 3_600_000, command(index, insert)],
    ["an index next to a recursion", 30_000, command(index, request("WITH n AS (SELECT 1) DELETE FROM t"))]
  ] as const
)("%s is stuck after %i ms", (_, millis, logged) => {
  const batch = batchOf([{ position: { term: 1, index: 1 }, payload: Codec.encodeV2(logged) }])
  const stuck = new StuckApply({ batchOf: () => batch, restartDuring: () => {} }, 30_000)
  stuck.onProgress(1, 1, millis - 1)
  assert.isFalse(stuck.current()?.isStuck)
  stuck.onProgress(1, 1, millis)
  assert.deepInclude(stuck.current(), { isStuck: true, mayFinish: true })
})

it("a slow entry is decoded only once it is stuck", () => {
  using decode = vi.spyOn(Codec, "tryDecode")
  const payload = Codec.encodeV2(command(insert))
  const batch = batchOf([{ position: { term: 1, index: 1 }, payload }])
  const stuck = new StuckApply({ batchOf: () => batch, restartDuring: () => {} }, 30_000)
  stuck.onProgress(1, 1, 29_999)
  stuck.lookAhead(payload)
  assert.deepStrictEqual([stuck.current()?.isStuckAfter?.(29_999), stuck.statements], [false, []])
  assert.lengthOf(decode.mock.calls, 0)
  stuck.onProgress(1, 1, 30_000)
  assert.deepStrictEqual([stuck.current()?.description, stuck.statements], ["INSERT INTO t …", [insert.sql]])
  assert.lengthOf(decode.mock.calls, 1)
})

it("the alarm of a stuck entry quotes no literal", () => {
  const payload = Codec.encodeV2(command(request("UPDATE users SET mail = 'ann@example.com'"), insert))
  const batch = batchOf([{ position: { term: 1, index: 1 }, payload }])
  const stuck = new StuckApply({ batchOf: () => batch, restartDuring: () => {} }, 30_000)
  stuck.onProgress(1, 1, 30_000)
  assert.strictEqual(stuck.current()?.description, "UPDATE users …, or another in its transaction")
})

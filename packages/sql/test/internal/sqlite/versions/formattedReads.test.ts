import { assert, it } from "vitest"
import { batchOf } from "../../../../src/internal/sqlite/database/committedBatch.ts"
import { Database } from "../../../../src/internal/sqlite/database/database.ts"
import { MemoryStore } from "../../../../src/internal/sqlite/stores/memoryStore.ts"
import { runtime } from "../../../../src/internal/sqlite/versions/runtime.ts"
import { encodeV2, encodeV5 } from "../../../../src/internal/statements/protocol/commandCodec.ts"
import { command, request, summarize } from "../../../OneDatabase.ts"

it("a formatted read is trusted only if its member had applied the verdict on the last write", () => {
  const database = new Database(new MemoryStore())
  const apply = (payload: Uint8Array) =>
    summarize(database.apply(batchOf([{ position: { term: 1, index: database.applied + 1 }, payload }])).results[0])
  const steps = [{ ...request("SELECT json_array(n) FROM t"), resultDigest: "other" }, request("DELETE FROM t")]
  const commit = (base: number) => apply(encodeV2({ ...command(...steps), base }))
  apply(encodeV5(runtime))
  apply(encodeV2(command(request("CREATE TABLE t (n)"))))
  apply(encodeV2({ kind: "phase", phase: "opened", since: 0, runtime }))
  assert.strictEqual(commit(3), "conflict")
  apply(encodeV2({ kind: "vote", ...database.versions()!.ballot!, needed: 1, uncheckedFrom: 0, member: "n1", runtime }))
  assert.deepStrictEqual([commit(4), commit(5), commit(5)], ["conflict", [[]], "conflict"])
})

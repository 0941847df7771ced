import { assert, it } from "@effect/vitest"
import { BatchSize } from "../../../../src/internal/remote/client/batchSize.ts"

it("the batch size never grows because a server rejected a single call", () => {
  const batches = new BatchSize()
  const calls = [{ size: 300_000 }, { size: 300_000 }]
  assert.lengthOf(batches.first(calls), 1)
  const [large] = [{ size: 20_000_000 }]
  assert.strictEqual(batches.rejected([large]), large)
  assert.lengthOf(batches.first(calls), 1)
})

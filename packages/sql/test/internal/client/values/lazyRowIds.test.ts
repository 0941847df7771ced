import { expect, it } from "@effect/vitest"
import { LazyRowIds } from "../../../../src/internal/client/values/lazyRowIds.ts"
import { assertionOf } from "../../../../src/internal/member/backend/commandChecks.ts"
import { Transaction } from "../../../../src/internal/statements/backend.ts"

it("a write gets its own ID after a write that was interrupted before it returned", () => {
  const transaction = new Transaction(false)
  const ids = new LazyRowIds(transaction)
  const step = { ...assertionOf("INSERT INTO t DEFAULT VALUES"), resultDigest: "#1" }
  const resultOf = (lastInsertRowid: number) => ({ rows: [], written: { changes: 1, lastInsertRowid } })
  transaction.steps.push(step, { ...step })
  const second = ids.watch(resultOf(2))
  ids.onCommit([resultOf(7), resultOf(8)])
  expect(second).toEqual(resultOf(8))
})

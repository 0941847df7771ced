import { expect, it } from "@effect/vitest"
import { HotStatements } from "../../../../src/internal/member/transactions/hotStatements.ts"
import { Transaction } from "../../../../src/internal/statements/backend.ts"
import { describeStatement } from "../../../../src/internal/statements/openTransaction.ts"
import type { Request } from "../../../../src/internal/statements/protocol/statement.ts"

const sql = "INSERT INTO users (email) VALUES (?) ON CONFLICT DO UPDATE SET visits = visits + 1 RETURNING id"
const upsert = (email: string): Request => ({ sql, params: [email], form: "rows", bigints: false, at: 0, seed: "" })

/** Reports a repeated conflict for each email, with `executions` of other parameters before each. */
const afterConflicts = (emails: string, executions: number) => {
  const hot = new HotStatements()
  for (const email of emails) {
    for (let count = 0; count < executions; count++) hot.needsTurn(upsert("other"), false)
    const transaction = new Transaction(false, { name: email, conflicts: 1 })
    transaction.steps.push({ ...upsert(email), resultDigest: "" })
    hot.onConflict(transaction, describeStatement(upsert(email)))
  }
  return hot
}

it("a statement that keeps conflicting with different parameters takes turns with any parameters", () => {
  expect(afterConflicts("abcde", 2).needsTurn(upsert("new"), false)).toBe(true)
})

it("one hot row, or occasional conflicts, leave the other rows concurrent", () => {
  for (const hot of [afterConflicts("aaaaaaaa", 2), afterConflicts("abcdefgh", 20)]) {
    expect(["a", "new"].map((email) => hot.needsTurn(upsert(email), false))).toEqual([true, false])
  }
})

const query: Request = { ...upsert("a"), sql: "SELECT visits FROM users WHERE email = ?" }

it.each([
  { name: "a write on the same state", request: upsert("a"), bases: [5, 5], isHot: true },
  { name: "a write on different states", request: upsert("a"), bases: [5, 6, 7], isHot: false },
  { name: "a write on unknown states", request: upsert("a"), bases: [0, 0], isHot: false },
  { name: "a query on the same state", request: query, bases: [5, 5, 5], isHot: false }
])("first conflicts of $name make it hot: $isHot", ({ bases, isHot, request }) => {
  const hot = new HotStatements()
  for (const [index, base] of bases.entries()) {
    const transaction = new Transaction(false, { name: `t${index}`, conflicts: 0 })
    transaction.base = base
    transaction.steps.push({ ...request, resultDigest: "" })
    hot.onConflict(transaction, describeStatement(request))
  }
  expect(hot.needsTurn(request, false)).toBe(isHot)
})

it("first conflicts of different rows on the same state leave them concurrent", () => {
  const [hot, requests] = [new HotStatements(), ["a", "b", "c"].map(upsert)]
  for (const [index, request] of requests.entries()) {
    const transaction = new Transaction(false, { name: `t${index}`, conflicts: 0 })
    transaction.base = 5
    transaction.steps.push({ ...request, resultDigest: "" })
    hot.onConflict(transaction, describeStatement(request))
  }
  expect(requests.map((request) => hot.needsTurn(request, false))).toEqual([false, false, false])
})

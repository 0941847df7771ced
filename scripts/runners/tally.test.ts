/** Tests how the results of a test run are counted. */
import { assert, it } from "@effect/vitest"
import { failUnexpectedSkip, lineOf, resultsOf, summaryOf } from "./tally.ts"

const fileWith = (status: string, statuses: ReadonlyArray<string>, name = "a.test.ts", fullName = "a test") =>
  resultsOf({ testResults: [{ name, status, assertionResults: statuses.map((status) => ({ status, fullName })) }] })

it.each([
  ["passed", ["passed", "passed"], "2 passed, 0 failed"],
  ["passed", ["passed", "skipped", "pending"], "1 passed, 0 failed, 2 skipped"],
  ["failed", ["passed", "failed", "failed"], "1 passed, 2 failed"],
  ["failed", ["passed"], "1 passed, 1 failed"],
  ["failed", [], "0 passed, 1 failed"]
])("a file that %s with the tests %j counts as %s", (status, statuses, summary) => {
  assert.strictEqual(summaryOf(fileWith(status, statuses)), summary)
})

it("a skip is a failure unless both its file and its name are expected", () => {
  const outcomeOf = (file: string, name: string) =>
    fileWith("passed", ["skipped"], file, name).map(failUnexpectedSkip)[0]?.outcome
  const [file, name] = ["packages/raft/test/MemoryNetwork.system.test.ts", "a network of the first version, …"]
  assert.deepStrictEqual(
    [outcomeOf(file, name), outcomeOf(file, "MemoryNetwork"), outcomeOf("a.test.ts", name)],
    ["skipped", "failed", "failed"]
  )
})

it("a failure is one line of bounded length, with the start of its error", () => {
  const failing = (error: string) => ({ status: "failed", fullName: "a test", failureMessages: [error] })
  const [short, long, unloaded] = resultsOf({
    testResults: [
      { name: "a.test.ts", status: "failed", assertionResults: ["no\n    at a.ts:1", "x".repeat(9999)].map(failing) },
      { name: "b.test.ts", status: "failed", message: "cannot find c.ts", assertionResults: [] }
    ]
  }).map(lineOf)
  assert.strictEqual(short, "✗ a.test.ts: a test – no at a.ts:1")
  assert.isBelow(long!.length, 600)
  assert.strictEqual(unloaded, "✗ b.test.ts – cannot find c.ts")
  assert.strictEqual(lineOf({ name: "lint", outcome: "failed" }), "✗ lint")
})

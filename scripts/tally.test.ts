/** Tests how the results of a test run are counted. */
import { assert, it } from "@effect/vitest"
import { failUnexpectedSkip, resultsOf, summaryOf } from "./tally.ts"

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

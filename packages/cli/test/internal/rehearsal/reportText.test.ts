import { assert, it } from "@effect/vitest"
import * as ReportText from "../../../src/internal/rehearsal/reportText.ts"

const reportWith = (length: number, text: string) =>
  ReportText.report({
    problems: Array.from({ length }, () => ({
      kind: "Changed",
      service: "app/Shop",
      summary: text,
      count: 2,
      example: text,
      advice: text
    })),
    rollback: { isPossible: false, reason: text },
    restoreMillis: 1.5,
    compared: Array.from({ length }, () => ({ handler: text, calls: 1 })),
    unchecked: Array.from({ length }, () => text)
  })

it.each(["short", "a word ".repeat(500), "x".repeat(5000)])("fits a large report on a screen, case %#", (text) => {
  const report = reportWith(100, text)
  const lines = report.split("\n")
  assert.isAtMost(lines.length, 42)
  assert.isAtMost(Math.max(...lines.map(({ length }) => length)), 100)
  const shown = lines.filter((line) => /^\d+\. /.test(line)).length
  assert.isAbove(shown, 0)
  assert.include(report, `and ${100 - shown} more`)
})

it("escapes control characters in every field", () => {
  const report = reportWith(1, "a\u001b\u202eb")
  assert.lengthOf(report.split("a\\u001b\\u202eb"), 7)
})

const clean = { problems: [], rollback: { isPossible: true }, restoreMillis: 0, compared: [], unchecked: [] }

it.each([
  [{ isPossible: true }, "The deploy rolls back."],
  [{ isPossible: true, reason: "only until app/Shop is used" }, "The deploy rolls back only until app/Shop is used."],
  [{ isPossible: false, reason: "app/Shop is retired" }, "The deploy does not roll back. app/Shop is retired"]
])("states the rollback %j", (rollback, verdict) => {
  assert.strictEqual(ReportText.report({ ...clean, rollback }).split("\n").at(-1), verdict)
})

it("shows a percentage only if the total is known", () => {
  assert.strictEqual(ReportText.progress({ stage: "replaying", done: 1, total: 3 }), "Replaying the log: 33%")
  assert.strictEqual(ReportText.progress({ stage: "replaying", done: 0, total: 0 }), "Replaying the log")
})

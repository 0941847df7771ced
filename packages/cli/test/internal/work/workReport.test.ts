import { assert, it } from "@effect/vitest"
import * as WorkReport from "../../../src/internal/work/workReport.ts"

// A quadratic pattern needs minutes for this text, so the test would time out.
it("a cause with a million blank lines is printed on one line", () => {
  const why = `Error: down\n    at send (mail.js:1:1)${"\n".repeat(1_000_000)}end`
  const failures = [{ kind: "outbox", name: "mails", id: "1", at: 0, why }] as const
  assert.match(WorkReport.print({ work: [], failures }), /mails +1 +Error: down end$/)
})

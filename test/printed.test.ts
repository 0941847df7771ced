import { assert, it } from "@effect/vitest"
import { withoutBusyWarnings } from "./printed.ts"

it("removes a slow statement's warning with its annotations, and keeps other warnings", () => {
  const warning = (message: string) => `[00:46:28.308] WARN (#61): ${message} {\n  node: 'n1',\n  millis: 1127\n}\n`
  const rest = `{\n  id: 1\n}\n${warning("the database is corrupt")}`
  assert.strictEqual(withoutBusyWarnings(warning("slow SQL statement") + rest), rest)
})

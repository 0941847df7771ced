import { assert, it } from "@effect/vitest"
import { withoutBusyWarnings, withoutRoutine } from "./printed.ts"

it("removes a slow statement's warning with its annotations, and keeps other warnings", () => {
  const warning = (message: string) => `[00:46:28.308] WARN (#61): ${message} {\n  node: 'n1',\n  millis: 1127\n}\n`
  const rest = `{\n  id: 1\n}\n${warning("the database is corrupt")}`
  assert.strictEqual(withoutBusyWarnings(warning("slow SQL statement") + rest), rest)
})

it("removes an INFO record whose annotations span several lines, and keeps the program's output", () => {
  const record = "[00:46:28.308] INFO (#31): not connected {\n  node: 'n1',\n  peer: 'n2'\n}\n"
  const output = "3\nmembers {\n  id: 1\n}\n"
  assert.strictEqual(withoutRoutine(`${record}[00:46:28.309] INFO (#1): started\n${output}${record}`), output)
})

/** Tests that the generated protocol pages are up to date. */
import { assert, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { pages } from "../protocol-doc.ts"

it("docs/internals/protocol.md and docs/internals/invariants.md are up to date", () => {
  for (const [path, text] of pages) assert.strictEqual(readFileSync(path, "utf8"), text)
})

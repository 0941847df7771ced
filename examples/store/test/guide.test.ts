import { assert, it } from "@effect/vitest"
import { readFileSync } from "node:fs"

const read = (path: string) => readFileSync(new URL(path, import.meta.url), "utf8")

it("each line that the guide's diffs add or keep is a line of the store", () => {
  const sources = `${read("../src/Store.ts")}${read("../src/Node.ts")}`.split("\n").map((line) => line.trim())
  const diffs = read("../../../docs/guide/state-machine-on-disk.md").matchAll(/^```diff\n(.*?)^```$/gms)
  const shown = [...diffs].flatMap(([, diff = ""]) => diff.match(/(?<=^[+ ]).*/gm) ?? []).map((line) => line.trim())
  assert.isNotEmpty(shown)
  assert.deepStrictEqual(shown.filter((line) => !line.startsWith("// …") && !sources.includes(line)), [])
})

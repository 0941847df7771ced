/** Each row of the guide's table of edits, first undisturbed, and then with seeded kills and snapshots. */
import { assert, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import * as Seeds from "../../packages/raft/test/Seeds.ts"
import { edits } from "./edits.ts"
import { rollOut } from "./rollout.ts"

it("the guide lists these edits, and says which roll back", () => {
  const page = readFileSync(new URL("../../docs/guide/upgrading-services.md", import.meta.url), "utf8")
  const [, table = ""] = /^\| edit .*\n\| --- .*\n((?:\| .*\n)+)/m.exec(page) ?? []
  assert.deepStrictEqual(
    [...table.matchAll(/^\| (.*?) \|.*\| (yes|no)\b.* \|$/gm)].map(([, name, rollsBack]) => [name, rollsBack]),
    Object.entries(edits).map(([name, { stopsRollback }]) => [name, stopsRollback ? "no" : "yes"])
  )
})

for (const nodes of [1, 3] as const) {
  it.effect.each(Object.keys(edits))(`on ${nodes} nodes: %s`, (name) => rollOut(edits[name]!, { nodes, seed: 1 }))
}

const names = Object.keys(edits)
const drawn = Seeds.several(24, 400).map((seed) => {
  const name = names[seed % names.length]!
  return { seed, name, nodes: seed % 3 === 0 ? 1 as const : 3 as const, hasSql: seed % 5 < 2 }
})

it.effect.each(drawn)(
  "with faults: %j",
  ({ name, ...options }) => rollOut(edits[name]!, { ...options, hasFaults: true })
)

/**
 * Each row of the guide's table of edits, first undisturbed, and then with seeded kills, snapshots, growth and idle
 * time.
 */
import { assert, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { isComplete, sampleOf } from "../fixtures/completeRun.ts"
import * as Seeds from "../fixtures/Seeds.ts"
import { edits } from "./edits.ts"
import { rollOut } from "./rollout.ts"

/** The rollback of these rows depends on the stored values: see `optionalRowField.test.ts` and the rehearsal tests. */
const dependsOnValues = ["add an optional row field", "add a variant to a union in the state"]

it("the guide lists these edits, and says which roll back", () => {
  const page = readFileSync(new URL("../../docs/guide/edits.md", import.meta.url), "utf8")
  const [, table = ""] = /^\| edit .*\n\| --- .*\n((?:\| .*\n)+)/m.exec(page) ?? []
  const rows = [...table.matchAll(/^\| (.*?) \|.*\| (yes|no)\b.* \|$/gm)]
  assert.deepStrictEqual(
    rows.map(([, name, rollsBack]) => [name, rollsBack]).filter(([name = ""]) => !dependsOnValues.includes(name)),
    Object.entries(edits).map(([name, { stopsRollback }]) => [name, stopsRollback ? "no" : "yes"])
  )
})

for (const nodes of [1, 3] as const) {
  it.effect.each(Object.keys(edits))(`on ${nodes} nodes: %s`, (name) => rollOut(edits[name]!, { nodes, seed: 1 }))
}

const { "add a top-level state field": newField } = edits
const alone: typeof edits = {
  ...edits,
  "add a field and declare nothing": { ...newField!, after: { struct: "unmigrated", numbers: true } }
}

/** The sample grows after each edit that only a sole node takes, and after some of the others. */
const grown = Object.entries(alone).filter(([name, { deploysAlone }], index) =>
  isComplete || deploysAlone || !(name in edits) || index % 5 === 0
)

it.effect.each(grown)(
  "on one node that then grows: %s",
  ([, edit]) => rollOut(edit, { nodes: 1, seed: 1, grows: true })
)

const drawn = Seeds.several(48, 600, 48).map((seed) => {
  const nodes = seed % 2 === 0 ? 1 as const : 3 as const
  const names = Object.keys(nodes === 1 ? alone : edits)
  const name = names[(seed >> 1) % names.length]!
  return { seed, name, nodes, hasSql: seed % 5 < 2, grows: nodes === 1 && seed % 3 > 0, isIdle: seed % 7 < 2 }
})

/** Two consecutive seeds have the same edit. These are one of each pair, on one node and on three in turn. */
const onePerEdit = drawn.slice(0, 2 * Object.keys(alone).length).filter(({ seed }) => seed % 4 === 1 || seed % 4 === 2)

it.effect.each(isComplete ? drawn : sampleOf(onePerEdit, 3))(
  "with faults: %j",
  ({ name, ...options }) => rollOut(alone[name]!, { ...options, hasFaults: true })
)

/** Every other seed makes the edit that a cluster must stop. */
const slow = Seeds.keeping([6], Seeds.several(8, 80)).map((seed) => {
  const names = Object.keys(edits)
  const name = seed % 2 === 0 ? "change a handler without a `version`" : names[seed % names.length]!
  return { seed, name, hashMillis: [3000, 20_000, 120_000][seed % 3]! }
})

it.effect.each(slow)(
  "with faults and slow hashes: %j",
  ({ name, ...options }) => rollOut(edits[name]!, { ...options, nodes: 3, hasFaults: true })
)

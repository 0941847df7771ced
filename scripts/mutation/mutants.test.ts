/** Tests that every named mutant still applies to the sources, and that CI still runs the test that killed it. */
import { assert, describe, it } from "@effect/vitest"
import { existsSync, readFileSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { mutants } from "../mutants/all.ts"
import { applyTo } from "../mutants/Mutant.ts"
import { tierThatRuns } from "../runners/tiers.ts"
import * as Findings from "./findings.ts"

const root = new URL("../../", import.meta.url)

describe("the mutants", () => {
  it.each(mutants.map((mutant) => [mutant.name, mutant] as const))("match exactly one location: %s", (_, mutant) => {
    const text = readFileSync(new URL(mutant.file, root), "utf8")
    assert.notStrictEqual(applyTo(text, mutant), text)
  })

  it("were each killed by a test file that CI runs", () => {
    const { mutants: rows } = Findings.read(fileURLToPath(new URL("docs/internals/scoreboard/mutants.json", root)))
    const runsInCi = (file: string | null) =>
      file !== null && tierThatRuns(file, false) !== "release" && existsSync(new URL(file, root))
    const killed = rows.filter(({ findings }) => Object.values(findings).some(({ test }) => runsInCi(test)))
    const others = mutants.filter(({ name, survives }) =>
      survives === undefined && !killed.some((row) => row.name === name)
    )
    assert.deepStrictEqual(others.map(({ name }) => name), [], "run pnpm mutate with these names")
  })

  it("have unique names", () => {
    assert.strictEqual(new Set(mutants.map(({ name }) => name)).size, mutants.length)
  })
})

/** Tests the generated evidence and mutants pages. */
import { assert, describe, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { mutants } from "../mutants/all.ts"
import * as Findings from "../mutation/findings.ts"
import * as Scoreboard from "../scoreboard.ts"

const root = new URL("../../", import.meta.url)
const findings = Findings.read(new URL("docs/internals/scoreboard/mutants.json", root).pathname)

describe("the evidence page", () => {
  it("contains the recorded figures", () => {
    assert.strictEqual(readFileSync(Scoreboard.path, "utf8"), Scoreboard.current())
  })

  it("marks figures that were not measured", () => {
    const nothing = Scoreboard.page({
      tests: undefined,
      mutants: undefined,
      model: undefined,
      simulate: undefined,
      torture: undefined
    })

    assert.strictEqual(nothing.match(/not measured/g)?.length, 7)
    assert.notInclude(nothing, "##")
  })

  it("includes all figures of the model checker and the simulation", () => {
    const commits = ["2026-02-01T10:00 aaaaaaaa"]
    const reported = Scoreboard.page({
      tests: {
        commits,
        command: "pnpm scoreboard --measure",
        scripts: { reads: 3, elections: 4 },
        files: { "a.test.ts": { walks: 2 }, "b.test.ts": { walks: 3 } }
      },
      mutants: undefined,
      model: {
        commits,
        bound: 2_000_000,
        configurations: [{ name: "three nodes", states: 1_234_567, isExhausted: true, seconds: 12.5 }]
      },
      simulate: {
        commits,
        command: "pnpm simulate",
        seeds: 200,
        failed: 1,
        undecided: 2,
        diskFailures: 41_000,
        faults: { kill: 17 }
      },
      torture: {
        commits: [...commits, "2026-01-01T10:00 bbbbbbbb+", "2026-01-02T10:00 cccccccc"],
        hours: 6.04,
        failed: 0,
        runs: { walks: 1200, damage: 30 }
      }
    })

    assert.include(reported, "| `three nodes` | 1,234,567 | yes |")
    assert.include(reported, "| disk failures | 41,000 |\n| fault: kill | 17 |")
    assert.include(reported, "| golden scripts | 3 reads, 4 elections |\n| `a.test.ts` | 2 walks |")
    assert.include(reported, "0 steps of 5 clusters")
    assert.include(reported, "17 faults; 1 failed, 2 undecided | `aaaaaaaa` (2026-02-01) |")
    assert.include(reported, "1,230 runs in 6 hours; 0 failed | `bbbbbbbb+` (2026-01-01) to `aaaaaaaa` (2026-02-01) |")
    assert.include(reported, "| walks | 1,200 |\n| damage | 30 |")
  })
})

describe("the mutants page", () => {
  it("contains the results of the last run", () => {
    assert.strictEqual(
      readFileSync(new URL("docs/internals/mutants.md", root), "utf8"),
      Findings.page(findings, mutants)
    )
  })

  it("ignores the result of a mutant that has changed since its run", () => {
    const changed = mutants.map((mutant) => ({ ...mutant, replace: `${mutant.replace} ` }))

    assert.include(
      Findings.page(findings, changed),
      `**0 of 0** mutants that were run were killed. There are ${mutants.length};`
    )
  })

  it("has no survival reason for a killed mutant", () => {
    const excused = new Set(mutants.filter(({ survives }) => survives !== undefined).map(({ name }) => name))
    const killed = findings.mutants.filter((row) => Findings.killedBy(row).length > 0).map(({ name }) => name)

    assert.deepStrictEqual(killed.filter((name) => excused.has(name)), [])
  })
})

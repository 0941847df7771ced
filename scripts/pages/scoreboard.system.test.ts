/** Tests the generated evidence and mutants pages. */
import { assert, describe, it } from "@effect/vitest"
import * as Assumptions from "effect-raft/shared/Assumptions"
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
    assert.include(nothing, "| no run is recorded |  | `pnpm torture --only kubernetes` |")
    assert.notInclude(nothing, "##")
  })

  it("names the versions of Effect that the code, the manifest and the guide name", () => {
    const read = (path: string) => readFileSync(new URL(path, root), "utf8")
    const { devDependencies, peerDependencies } = JSON.parse(read("packages/stores/package.json"))
    const oldest = `${peerDependencies.effect.replace("^", "")} or later`
    const tested = Assumptions.describe({ dependency: "effect", detail: "" }, "").split(": ").at(-1)

    for (const versions of [devDependencies.effect, tested]) {
      assert.include(Scoreboard.current(), `| \`effect\` ${versions}`)
    }
    assert.include(Scoreboard.current(), `| the stores | \`effect\` ${oldest}`)
    assert.include(read("docs/guide/limits.md"), oldest)
  })

  it("names each failure, the exhaustive searches and the commits", () => {
    const commit = "2026-02-01T10:00 aaaaaaaa"
    const commits = [commit]
    const reported = Scoreboard.page({
      tests: {
        commits,
        command: "pnpm scoreboard --measure",
        scripts: { reads: 3, elections: 4 },
        files: { "a.test.ts": { walks: 2 }, "b.test.ts": { walks: 3 } }
      },
      mutants: undefined,
      kubernetes: { commits, passed: ["resize", "drains"], failed: ["restore"] },
      model: {
        commits,
        bound: 2_000_000,
        configurations: [
          { name: "five nodes", states: 2_000_000, depth: 9, isExhausted: false },
          { name: "three nodes", states: 1_234_567, depth: 30, isExhausted: true }
        ]
      },
      simulate: {
        commits,
        command: "pnpm simulate",
        seeds: 200,
        failed: 1,
        undecided: 2,
        operations: 41_000,
        faults: { kill: 17 }
      },
      torture: {
        commits: [...commits, "2026-01-01T10:00 bbbbbbbb+", "2026-01-02T10:00 cccccccc"],
        hours: 6.04,
        failed: 2,
        failures: [
          { suite: "walks", test: "a walk", seed: 7, commit, cause: "A vote was lost." },
          { suite: "damage", test: "a torn file", seed: 8, commit }
        ],
        runs: { walks: 1200, damage: 30 }
      }
    })

    assert.include(reported, "3,234,567 states; 1 of 2 searches were exhaustive")
    assert.match(reported, /### Exhaustive[^#]*`three nodes`[^#]*### Incomplete[^#]*`five nodes`/)
    assert.include(reported, "`walks`, a walk**, with seed 7 on `aaaaaaaa` (2026-02-01). A vote was lost.")
    assert.include(reported, "with seed 8 on `aaaaaaaa` (2026-02-01). The cause is not known.")
    assert.include(reported, "**Deterministic simulation**: 1 failed.")
    assert.include(reported, "0 steps of 5 clusters")
    assert.include(reported, "17 faults; 1 failed, 2 undecided | `aaaaaaaa` (2026-02-01) |")
    assert.include(reported, "1,230 runs in 6 hours; 2 failed | `bbbbbbbb+` (2026-01-01) to `aaaaaaaa` (2026-02-01) |")
    assert.include(reported, "| 2 of 3 events passed | `aaaaaaaa` (2026-02-01) |")
    assert.include(reported, "`pnpm torture --only kubernetes --events restore` failed.")
    assert.include(reported, "walks (1,200), damage (30)")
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

  it("lists only the mutants that survive or have not run", () => {
    const mutant = { ...mutants[0] ?? assert.fail("no mutants are defined"), removes: "a rule", survives: "a reason" }
    const row = (name: string, test: string | null): Findings.Row => ({
      name,
      commit: "",
      digest: Findings.digestOf(mutant),
      findings: { near: { test, seconds: 1 } }
    })
    const page = Findings.page(
      { command: "", mutants: [row("a", "a.test.ts"), row("b", null)] },
      ["a", "b", "c"].map((name) => ({ ...mutant, name }))
    )

    assert.include(page, "## Not killed\n\n- `b` (a rule) survives: a reason\n- `c` (a rule) has not run\n")
  })

  it("has no survival reason for a killed mutant", () => {
    const excused = new Set(mutants.filter(({ survives }) => survives !== undefined).map(({ name }) => name))
    const killed = findings.mutants.filter((row) => Findings.killedBy(row).length > 0).map(({ name }) => name)

    assert.deepStrictEqual(killed.filter((name) => excused.has(name)), [])
  })
})

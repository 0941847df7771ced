/** Tests which tiers and files each kind of run selects. */
import { assert, it } from "@effect/vitest"
import { existsSync } from "node:fs"
import { leftToCompleteRun, runTiers, sampledSearches, selectTiers, type Tier, tiers, tierThatRuns } from "./tiers.ts"

it("the two commands of CI run each tier once, apart from the release tier", () => {
  assert.deepStrictEqual([...selectTiers("unit", false), ...selectTiers("others", false), "release"], [...tiers])
})

it("the complete run has every tier", () => {
  assert.deepStrictEqual(selectTiers("all", true), tiers)
})

it("a tier can be selected by its name, and an unknown name selects none", () => {
  assert.deepStrictEqual([selectTiers("release", false), selectTiers("units", true)], [["release"], []])
})

it.each(leftToCompleteRun)("%s runs in its own tier, but only in the complete run", (file) => {
  assert.isTrue(existsSync(new URL(`../../${file}`, import.meta.url)))
  assert.strictEqual(tierThatRuns(file, false), "release")
  assert.include(file, `.${tierThatRuns(file, true)}.test.ts`)
})

it.each(sampledSearches)("%s is sampled in the unit tier, and complete in the search tier", (file) => {
  assert.isTrue(existsSync(new URL(`../../${file}`, import.meta.url)))
  assert.deepStrictEqual([tierThatRuns(file, false), tierThatRuns(file, true)], ["unit", "search"])
})

it("the search runs beside one real-time tier at a time, and ends before the CPU budget starts", async () => {
  const running = new Set<Tier>()
  const seen = await runTiers(tiers, async (tier, mode) => {
    const together = [...running.add(tier)].join("+")
    for (let turns = mode === "background" ? 100 : 1; turns > 0; turns--) await Promise.resolve()
    running.delete(tier)
    return together
  })
  assert.strictEqual(seen.join(" "), "unit search search+system search+compat search+package budget release")
})

it("the search alone runs in the foreground", async () => {
  assert.deepStrictEqual(await runTiers(["search"], (_, mode) => Promise.resolve(mode)), ["foreground"])
})

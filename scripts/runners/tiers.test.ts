/** Tests which tiers and files each kind of run selects. */
import { assert, it } from "@effect/vitest"
import { existsSync } from "node:fs"
import { sampledSearches, selectTiers, tiers, tierThatRuns } from "./tiers.ts"

it("the two commands of CI run each tier once, apart from the release tier", () => {
  assert.deepStrictEqual([...selectTiers("unit", false), ...selectTiers("others", false), "release"], [...tiers])
})

it("the complete run has every tier", () => {
  assert.deepStrictEqual(selectTiers("all", true), tiers)
})

it("a tier can be selected by its name, and an unknown name selects none", () => {
  assert.deepStrictEqual([selectTiers("release", false), selectTiers("units", true)], [["release"], []])
})

it.each(sampledSearches)("%s is sampled in the unit tier, and complete in the search tier", (file) => {
  assert.isTrue(existsSync(new URL(`../../${file}`, import.meta.url)))
  assert.deepStrictEqual([tierThatRuns(file, false), tierThatRuns(file, true)], ["unit", "search"])
})

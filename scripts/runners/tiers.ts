/** The test tiers. A file's suffix selects its tier, as in `walk.search.test.ts`; a file without one is in `unit`. */
import { readFileSync } from "node:fs"
import type { Mode } from "./runCommand.ts"

/**
 * The tiers, in the order in which they start. The CPU budget has its own, because concurrent tests raise the CPU time
 * that it measures by a tenth or more. Only `pnpm verify` runs the release tier.
 */
export const tiers = ["unit", "search", "system", "compat", "package", "budget", "release"] as const

export type Tier = (typeof tiers)[number]

/** The folder for Vitest's JSON reports, one for each tier. */
export const reports = "node_modules/.cache/test-reports"

export const tierOf = (file: string): Tier => tiers.find((tier) => file.endsWith(`.${tier}.test.ts`)) ?? "unit"

/** The searches whose sample runs in the unit tier, so that `pnpm test` simulates whole clusters too. */
export const sampledSearches: ReadonlyArray<string> = [
  "packages/raft/test/simulation.search.test.ts",
  "packages/raft/test/internal/parts/partNode.faults.search.test.ts",
  "packages/sql/test/accounts.search.test.ts",
  "packages/sql/test/internal/sqlite/database/database.workloads.search.test.ts",
  "packages/storage/test/internal/wal/logRecovery.fuzz.search.test.ts",
  "packages/stores/test/faults.search.test.ts",
  "test/wholenode/wholenode.search.test.ts"
]

/** The long tests that only the complete run has. */
export const leftToCompleteRun: ReadonlyArray<string> = [
  // These combine or repeat what shorter tests cover.
  "packages/testing/test/ReleaseTest.branches.search.test.ts",
  "packages/testing/test/ReleaseTest.coverage.search.test.ts",
  "packages/testing/test/ReleaseTest.guide.search.test.ts",
  "packages/testing/test/ReleaseTest.oracle.search.test.ts",
  "test/deploys/edits.search.test.ts",
  "test/deploys/growth.system.test.ts",
  "test/deploys/recipes.search.test.ts",
  "test/mixed/sqlOperations.system.test.ts",
  "test/operations/watchMode.system.test.ts",
  "test/routine/routine.compat.test.ts",
  // These run an example from end to end.
  "examples/accounts/test/accounts.compat.test.ts",
  "examples/auctions/test/deadlines.system.test.ts",
  "examples/auctions/test/readme.system.test.ts",
  "examples/kv/test/dashboard.system.test.ts",
  "examples/maelstrom/test/linearizability.system.test.ts",
  "examples/maelstrom/test/program.system.test.ts",
  "examples/maelstrom/test/restart.system.test.ts",
  "examples/nemesis/test/nemesis.search.test.ts",
  "examples/orders/test/orders.system.test.ts",
  "examples/playground/test/page.system.test.ts",
  "examples/websocket/test/readme.system.test.ts",
  // These test the project's own tools, or run a long build.
  "scripts/mutation/mutate.system.test.ts",
  "scripts/mutation/removals.system.test.ts",
  "scripts/pages/site.package.test.ts",
  "test/stacks/next.package.test.ts",
  "test/wholenode/wholenode.bugs.search.test.ts"
]

/** The one tier that runs a file. With all of its seeds, a sampled search is too long for the unit tier. */
export const tierThatRuns = (file: string, isComplete: boolean): Tier => {
  if (isComplete) return tierOf(file)
  if (leftToCompleteRun.includes(file)) return "release"
  return sampledSearches.includes(file) ? "unit" : tierOf(file)
}

/**
 * Whether a system test steps through code in V8's debugger, as `killsAtEachStatement` does. Such a file gets a new
 * process, because stepping can be a hundred times as slow in a worker that has already run many other files.
 */
export const isIsolated = (file: string): boolean =>
  tierOf(file) === "system" &&
  readFileSync(new URL(`../../${file}`, import.meta.url), "utf8").includes("killsAtEachStatement")

/** The Vitest argument that selects a tier, including its project of isolated files. */
export const projectsOf = (tier: Tier): string => `--project=${tier}*`

/** The tiers that a value of `--tier` selects. */
export const selectTiers = (choice: string | undefined, isComplete: boolean): ReadonlyArray<Tier> => {
  const all = tiers.filter((tier) => isComplete || tier !== "release")
  if (choice === "all") return all
  return choice === "others" ? all.filter((tier) => tier !== "unit") : tiers.filter((tier) => tier === choice)
}

/** These tiers leave cores idle while they wait for timers and disks, and while their last files run. */
const besideSearch: ReadonlyArray<Tier> = ["system", "compat", "package"]

/** Runs tiers in order, except that the search uses the idle cores of the tiers that follow it. */
export const runTiers = async <A>(
  chosen: ReadonlyArray<Tier>,
  run: (tier: Tier, mode: Mode) => Promise<A>
): Promise<ReadonlyArray<A>> => {
  const runs: Array<Promise<A>> = []
  for (const tier of chosen) {
    if (!besideSearch.includes(tier)) await Promise.all(runs)
    const mode = tier === "search" && chosen.some((each) => besideSearch.includes(each)) ? "background" : "foreground"
    runs.push(run(tier, mode))
    if (mode === "foreground") await runs.at(-1)
  }
  return Promise.all(runs)
}

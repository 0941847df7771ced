/** The test tiers. A file's suffix selects its tier, as in `walk.search.test.ts`; a file without one is in `unit`. */

/**
 * The tiers, in the order in which CI runs them. The CPU budget has its own, because concurrent tests raise the CPU
 * time that it measures by a tenth or more.
 */
export const tiers = ["unit", "search", "system", "compat", "package", "budget"] as const

export type Tier = (typeof tiers)[number]

export const tierOf = (file: string): Tier => tiers.find((tier) => file.endsWith(`.${tier}.test.ts`)) ?? "unit"

/** The searches that `pnpm test` also runs, with few seeds: see `Seeds.ts`. */
export const sampledSearches: ReadonlyArray<string> = [
  "packages/raft/test/engine/walk.search.test.ts",
  "packages/raft/test/simulation.search.test.ts",
  "packages/raft/test/internal/parts/partNode.faults.search.test.ts",
  "packages/sql/test/accounts.search.test.ts",
  "packages/sql/test/internal/sqlite/database/database.workloads.search.test.ts",
  "packages/storage/test/internal/wal/logRecovery.fuzz.search.test.ts",
  "packages/stores/test/faults.search.test.ts",
  "test/wholenode/wholenode.search.test.ts"
]

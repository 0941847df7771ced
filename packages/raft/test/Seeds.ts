/**
 * The seed and the iteration count of randomized tests.
 *
 * Without `SEED`, tests use the same few seeds every time and finish within seconds. `pnpm torture` sets a different
 * `SEED` in each run; tests then start from that seed and run many more iterations. In the unit tier, the
 * `sampledSearches` of `scripts/runners/tiers.ts` run fewer.
 */
const given = process.env["SEED"]

export const isGiven = given !== undefined

/** Whether a search runs only a sample of its iterations. */
export const isSample = !isGiven && process.env["TEST_TIER"] === "unit"

/** Whether a search runs exactly its usual seeds, which are known to reach its rare cases. */
export const areUsual = !isGiven && !isSample

/** The first seed. Tests that need several use consecutive seeds. */
export const first = Number(given ?? 1)

/** Selects an iteration count: `usual` without `SEED`, `thorough` with it, `sample` in the unit tier. */
export const amount = (usual: number, thorough: number, sample = usual): number =>
  isGiven ? thorough : isSample ? sample : usual

/** Consecutive seeds, starting at `first`. A sample has one. */
export const several = (usual: number, thorough: number): ReadonlyArray<number> =>
  Array.from({ length: amount(usual, thorough, 1) }, (_, index) => first + index)

/** Splits seeds into groups of at most `size`, so that each group can be one test. */
export const inGroups = (seeds: ReadonlyArray<number>, size: number): ReadonlyArray<ReadonlyArray<number>> =>
  Array.from({ length: Math.ceil(seeds.length / size) }, (_, group) => seeds.slice(group * size, (group + 1) * size))

/**
 * The seed and the iteration count of randomized tests.
 *
 * Without `SEED`, tests use the same few seeds every time and finish within seconds. `pnpm torture` sets a different
 * `SEED` in each run; tests then start from that seed and run many more iterations.
 */
const given = process.env["SEED"]

export const isGiven = given !== undefined

/** The first seed. Tests that need several use consecutive seeds. */
export const first = Number(given ?? 1)

/** Selects an iteration count: `usual` without `SEED`, `thorough` with it. */
export const amount = (usual: number, thorough: number): number => isGiven ? thorough : usual

/** Consecutive seeds, starting at `first`. */
export const several = (usual: number, thorough: number): ReadonlyArray<number> =>
  Array.from({ length: amount(usual, thorough) }, (_, index) => first + index)

/**
 * Coverage counters that tests report in `task.meta.counts`. `pnpm scoreboard --measure` and `pnpm torture` sum them.
 *
 * Each counter is a total for the test, and is deterministic for given seeds.
 */
import type { TaskMeta } from "vitest"

declare module "vitest" {
  interface TaskMeta {
    counts?: Readonly<Record<string, number>>
  }
}

export type Counts = NonNullable<TaskMeta["counts"]>

/** Adds two sets of counters by key. */
export const add = (left: Counts, right: Counts): Counts => {
  const sum: Record<string, number> = { ...left }
  for (const [what, count] of Object.entries(right)) sum[what] = (sum[what] ?? 0) + count
  return sum
}

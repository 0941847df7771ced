/** Coverage counts of whole-cluster tests, for `docs/evidence.md`. */
import type * as TestCluster from "@effect-raft/testing/TestCluster"
import type { TaskMeta } from "vitest"
import { add } from "../../../test/fixtures/TestCounts.ts"

type Run = Pick<TestCluster.Report<unknown, unknown>, "faults" | "operations">

/** Adds a run to the counts of its test. */
export const record = ({ meta }: { readonly meta: TaskMeta }, { faults, operations }: Run): void => {
  const count = (tag: string) => operations.filter(({ outcome }) => outcome._tag === tag).length
  const run = { clusters: 1, succeeded: count("Ok"), rejected: count("Fail"), unknown: count("Unknown") }
  const named = Object.entries(faults).map(([name, times]) => [`fault: ${name}`, times])
  meta.counts = add(meta.counts ?? {}, { ...run, ...Object.fromEntries(named) })
}

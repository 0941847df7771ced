/** Orders test files by their expected duration. */
import { BaseSequencer, type TestSpecification } from "vitest/node"

/** Test files that take 30 seconds or more, longest first. */
const long = [
  "test/install/install",
  "scripts/guide",
  "packages/raft/test/engine/model",
  "test/compatible/programs",
  "packages/storage/test/Crash",
  "test/wholenode",
  "test/upgrade/mixed",
  "packages/testing/test/testCluster",
  "test/wholenode.crashes",
  "test/upgrade/simulated",
  "packages/testing/test/remoteClients",
  "examples/orders/test/orders",
  "packages/stores/test/month",
  "test/mixed/mixed",
  "test/mixed/sqlOperations",
  "test/upgrade/cluster",
  "test/grow",
  "examples/kv/test/program",
  "examples/kv/test/demo"
]

/**
 * A Vitest sequencer that starts the longest test files first, so that no core is idle at the end of a run. In a fresh
 * clone Vitest has no timings and would order by file size.
 */
export class LongestFirst extends BaseSequencer {
  override async sort(files: Array<TestSpecification>): Promise<Array<TestSpecification>> {
    const rank = ({ moduleId }: TestSpecification): number => {
      const index = long.findIndex((name) => moduleId.endsWith(`/${name}.test.ts`))
      return index < 0 ? long.length : index
    }
    return (await super.sort(files)).sort((one, other) => rank(one) - rank(other))
  }
}

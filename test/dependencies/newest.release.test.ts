/** Runs the tests that pin details of Effect and Node on the newest releases, in a clone of the last commit. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { root } from "../released/Release.ts"
import { nodeVersions } from "../runtimes/binaries.ts"
import * as Application from "../stacks/Application.ts"
import * as Versions from "./Versions.ts"

/** `docs/internals/decisions/private-details.md` says what each of them pins. */
const pins = [
  "packages/raft/test/internal/hosting/dependencyCheck.system.test.ts",
  "packages/raft/test/internal/primitives/resourceErrors.test.ts",
  "packages/raft/test/internal/schema/defaults/failedRuns.test.ts",
  "packages/raft/test/internal/schema/values/fieldNames.test.ts",
  "packages/raft/test/internal/state/hash/stateHash.test.ts",
  "packages/raft/test/internal/work/asyncContext.system.test.ts",
  "packages/stores/test/internal/cluster/service/workflows.test.ts",
  "packages/stores/test/internal/cluster/service/workflows.children.test.ts",
  "packages/stores/test/internal/cluster/service/workflows.retries.search.test.ts",
  "packages/stores/test/internal/keyValue/backingPersistence.search.test.ts",
  "packages/stores/test/memory.search.test.ts",
  "packages/sql/test/SqlQueue.test.ts",
  "packages/sql/test/internal/client/transactions/enclosing.system.test.ts",
  "packages/sql/test/internal/sqlite/determinism/errorClassification.test.ts",
  "packages/sql/test/internal/sqlite/determinism/unreportedReads.test.ts"
]

it.live("the pinned details hold on the newest Effect and Node", () =>
  Effect.gen(function*() {
    assert.deepStrictEqual(pins.filter((file) => !existsSync(join(root, file))), [])
    const [{ effect = "" }, node] = [Versions.newestOf("raft"), nodeVersions.newest]
    const output = yield* Application.run(root, ["node", "scripts/effectRelease.ts", effect, "--node", node, ...pins], {
      NO_COLOR: "1"
    })
    assert.include(output, `Node ${node}, Effect ${effect}`)
    assert.include(output, `Test Files  ${pins.length} passed`)
  }), 1_200_000)

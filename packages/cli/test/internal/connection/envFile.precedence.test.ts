/** Tests the precedence of `--settings` over the environment. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import * as RunningCluster from "../../RunningCluster.ts"

it.effect.each(["RAFT_members", "RAFT_MEMBERS"])(
  "%s in the file overrides RAFT_members in the environment",
  (name) =>
    RunningCluster.seeded(Effect.gen(function*() {
      const cluster = yield* RunningCluster.make({ seeds: ["absent"] })
      const file = join(yield* temporaryDirectory, "node.env")
      writeFileSync(file, `${name}=n1=n1:1\n`)
      const { code, err, out } = yield* cluster.effectRaft("members", "--settings", file)
      assert.deepStrictEqual([code, err], [0, ""])
      assert.include(out, "n3")
    }))
)

/** `finalize` and `status` beside members of a release that lacks the newest feature level. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { importProgram, latest, versions } from "../../../../../test/released/Release.ts"
import * as WorkCluster from "../work/WorkCluster.ts"
import * as Current from "../work/WorkMember.ts"

describe.each([latest])("beside %s", async (release) => {
  const Released = await importProgram<typeof Current>(release, join(import.meta.dirname, "../work/WorkMember.ts"))

  it.effect.each(["n1", "n2"])(
    "finalize names the member that is not upgraded, while %s leads",
    (leader) =>
      WorkCluster.run(Effect.gen(function*() {
        const { cli } = yield* WorkCluster.make((options) => (options.id === "n2" ? Released : Current).node(options))
        assert.strictEqual((yield* cli("transfer", leader)).code, 0)
        const { code, err } = yield* cli("finalize")
        assert.match(err, /level 6 is not supported by n2\. Upgrade effect-raft on every member/)
        assert.strictEqual(code, 2)
        assert.include(
          (yield* cli("status")).out,
          `Feature level 5: the cluster can roll back to effect-raft ${versions[release]}.\n`
            + "Level 6 needs n2 (not upgraded)."
        )
      }))
  )

  it.effect("finalize succeeds if no member is upgraded", () =>
    WorkCluster.run(Effect.gen(function*() {
      const { cli } = yield* WorkCluster.make(Released.node)
      assert.include((yield* cli("finalize")).out, "is already at feature level 5")
    })))
})

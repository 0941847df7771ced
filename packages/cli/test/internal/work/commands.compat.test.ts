/** `work`, `retry` and the inspection commands against members of a release. 0.6.0 cannot list its cron jobs. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { ifComplete } from "../../../../../test/fixtures/completeRun.ts"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import { importProgram, partnersSince, type Release } from "../../../../../test/released/Release.ts"
import * as WorkCluster from "./WorkCluster.ts"
import * as Current from "./WorkMember.ts"

const load = (release: Release) => importProgram<typeof Current>(release, join(import.meta.dirname, "WorkMember.ts"))

describe.each(partnersSince("0.6.0"))("beside %s", async (release) => {
  const Released = await load(release)

  it.effect.each([0, 1])(
    "a job of the release is listed and retried with %i upgraded members",
    (upgraded) =>
      WorkCluster.run(Effect.gen(function*() {
        const isUpgraded = (id: string) => upgraded === 1 && id === "n3"
        const { cli, n1 } = yield* WorkCluster.make((options) =>
          (isUpgraded(options.id) ? Current : Released).node(options)
        )
        yield* Effect.provide(Released.failJob, n1.services)
        yield* Effect.sleep("1 second")
        const { code, err, out } = yield* cli("work")
        assert.strictEqual(code, 0, err)
        assert.match(out, /mail +mail-1 +.*no address/)
        const listsCron = upgraded === 1 || release !== "8246e2f"
        assert.match(listsCron ? out : err, listsCron ? /cron job +report .* never/ : /0\.7\.0 or later/)
        assert.strictEqual((yield* cli("retry", "report", "1970-01-01T04:00:00.000Z")).code, 2)
        assert.strictEqual((yield* cli("retry", "mail", "mail-1")).code, 0)
        assert.strictEqual(yield* Effect.timeout(Effect.provide(Released.take, n1.services), "1 second"), "hello")
      }))
  )
})

describe.each([...ifComplete("8246e2f", "c3a3909"), "b34df1e"] as const)("before inspection: %s", async (release) => {
  const Released = await load(release)

  it.effect(
    "inspection skips a member that is too old, or says so",
    () =>
      WorkCluster.run(Effect.gen(function*() {
        const { cli } = yield* WorkCluster.make((options) => (options.id === "n3" ? Current : Released).node(options))
        yield* Effect.sleep("5 seconds")
        const { services: [{ id }] } = JSON.parse((yield* cli("services", "--json")).out)
        const file = join(yield* temporaryDirectory, "state.jsonl")
        for (const [command, ...args] of [["services"], ["state", id], ["export", id, file]] as const) {
          const { code, err } = yield* cli(command, ...args, "--from", "n1")
          assert.match(err, /n1 +it is too old.* 0\.9\.0 or later/)
          assert.strictEqual(code, 2)
        }
      }))
  )
})

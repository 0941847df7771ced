/** `work` and `retry` against members that run 0.6.0, which cannot list its cron jobs. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { copyPrograms } from "../../../../../test/released/Release.ts"
import * as WorkCluster from "./WorkCluster.ts"
import * as Current from "./WorkMember.ts"

const folder = copyPrograms("8246e2f", [join(import.meta.dirname, "WorkMember.ts")])
const Released: typeof Current = await import(/* @vite-ignore */ pathToFileURL(join(folder, "WorkMember.ts")).href)

it.effect.each([0, 1])(
  "a job of 0.6.0 is listed and retried with %i upgraded members",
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
      assert.match(upgraded === 1 ? out : err, upgraded === 1 ? /cron job +report .* never/ : /0\.7\.0 or later/)
      assert.strictEqual((yield* cli("retry", "report", "1970-01-01T04:00:00.000Z")).code, 2)
      assert.strictEqual((yield* cli("retry", "mail", "mail-1")).code, 0)
      assert.strictEqual(yield* Effect.timeout(Effect.provide(Released.take, n1.services), "1 second"), "hello")
    }))
)

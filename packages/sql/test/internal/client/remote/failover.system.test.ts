/** A denial after a redirect does not prove that the first server rejected the request. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { createServer } from "node:http"
import * as Failover from "../../../../src/internal/client/remote/failover.ts"
import { urlOf } from "../../../route.ts"

it.live.each(["Commit", "CommitOnce"] as const)(
  "renewed headers leave a redirected %s in doubt",
  (_tag) =>
    Effect.gen(function*() {
      let posts = 0
      const server = createServer(({ method }, response) => {
        response.writeHead(method === "POST" && ++posts === 1 ? 303 : 401, { location: "/login" }).end()
      })
      yield* Effect.acquireRelease(
        Effect.callback<void>((resume) => void server.listen(0, "127.0.0.1", () => resume(Effect.void))),
        () => Effect.sync(() => server.close().closeAllConnections())
      )
      const { send } = Failover.make({ urls: [urlOf(server)], headers: Effect.succeed({}) })
      const fields = { base: 0, ignoresForeignKeys: false, sequence: 0 }
      const { head, isInDoubt } = yield* send({ _tag, ...fields }, [])
      assert.isTrue(_tag === "CommitOnce" ? isInDoubt : head._tag === "Failed" && head.error._tag === "Unknown")
      assert.strictEqual(posts, _tag === "CommitOnce" ? 2 : 1)
    }).pipe(Effect.scoped)
)

/** The errors of `effect-raft dashboard` when it cannot listen. */
import { assert, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import { Server } from "node:net"
import * as RunningCluster from "../../RunningCluster.ts"

const failListen = (code: string) =>
  Effect.acquireRelease(
    Effect.sync(() =>
      vi.spyOn(Server.prototype, "listen").mockImplementation(function(this: Server) {
        this.emit("error", Object.assign(new Error(`listen ${code}`), { code }))
        return this
      })
    ),
    (spy) => Effect.sync(() => spy.mockRestore())
  )

it.effect.each([
  { cause: "EADDRINUSE", message: "127.0.0.1:9200 is in use. Choose another --port" },
  { cause: "EACCES", message: "Cannot listen on 127.0.0.1:9200: listen EACCES" }
])("page reports $cause", ({ cause, message }) =>
  RunningCluster.seeded(Effect.gen(function*() {
    const { effectRaft } = yield* RunningCluster.make()
    yield* failListen(cause)
    const { code, err } = yield* effectRaft("dashboard", "--port", "9200")
    assert.deepStrictEqual([code, err], [2, message])
  })))

it.effect("page rejects a port that is out of range", () =>
  RunningCluster.seeded(Effect.gen(function*() {
    const { effectRaft } = yield* RunningCluster.make()
    const { code, err } = yield* effectRaft("dashboard", "--port", "65536")
    assert.strictEqual(code, 2, err)
    assert.include(err, "65535")
  })))

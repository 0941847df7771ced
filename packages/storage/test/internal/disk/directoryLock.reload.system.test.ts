/** Tests starting a node on the directory of one that is still shutting down, as in a hot reload. */
import * as FileStorage from "@effect-raft/storage/FileStorage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Logger, Schema, Scope } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as Replicated from "effect-raft/Replicated"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"

class Counter extends Replicated.Service<Counter>()("test/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ success: Schema.Int }) },
  queries: {}
}) {
  static readonly layer = Counter.toLayer(0, { Add: (total) => [total + 1, total + 1] })
}

for (const kind of ["FileStorage", "SqliteStorage"] as const) {
  it.live(`a second start waits until the first node releases its ${kind}`, () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const start = Effect.fnUntraced(function*() {
        const scope = yield* Scope.make()
        const disk = kind === "FileStorage"
          ? FileStorage.layer({ directory })
          : SqliteStorage.layer({ file: join(directory, "n1.db") })
        const node = Counter.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "" }] } }).pipe(
          Layer.provide([disk, MemoryNetwork.layerTransport]),
          Layer.provide(MemoryNetwork.layer())
        )
        const services = yield* Layer.buildWithScope(node, scope)
        return { add: Context.get(services, Counter).Add(), scope }
      })
      const first = yield* start()
      assert.strictEqual(yield* first.add, 1)
      // The application has other finalizers in addition to the node's.
      yield* Scope.addFinalizer(first.scope, Effect.sleep(500))
      yield* Effect.forkChild(Scope.close(first.scope, Exit.void), { startImmediately: true })
      const second = yield* start()
      assert.strictEqual(yield* second.add, 2)
      yield* Scope.close(second.scope, Exit.void)
    }).pipe(Effect.provide(Logger.layer([]))))
}

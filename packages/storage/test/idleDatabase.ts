/** A process that opens a database, writes to it, and becomes idle without closing it. */
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { Effect, Scope } from "effect"

const [file = ""] = process.argv.slice(2)

const program = Effect.gen(function*() {
  const storage = yield* SqliteStorage.make({ file })
  const { hardState } = yield* storage.open({ cluster: "test", node: "n1", incarnation: 7 })
  yield* storage.write([{ hardState, truncateAfter: undefined, entries: undefined, boundary: undefined }])
  console.log("done")
})

await Effect.runPromise(Effect.flatMap(Scope.make(), (scope) => Scope.provide(program, scope)))

/** Opens a storage, appends commands to its log, and prints the last entry that it recovered, or the error. */
import * as FileStorage from "@effect-raft/storage/FileStorage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import * as Entries from "effect-raft/Entries"
import { Storage } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import { join } from "node:path"

const [kind, directory = "", count] = process.argv.slice(2)

const layer = kind === "FileStorage"
  ? FileStorage.layer({ directory })
  : SqliteStorage.layer({ file: join(directory, "node.db") })

const program = Effect.gen(function*() {
  const storage = yield* Storage
  const { log: { last } } = yield* storage.open({ cluster: "test", node: "n1", incarnation: 7 })
  for (let index = last + 1; index <= last + Number(count); index++) {
    yield* storage.write([{ entries: Entries.commands(index, 1, [Buffer.from(`entry ${index}`)]) }])
  }
  return { last }
})

const reportError = ({ reason: { _tag: error, version } }) => Effect.succeed({ error, version })

console.log(JSON.stringify(await Effect.runPromise(Effect.catch(Effect.provide(program, layer), reportError))))

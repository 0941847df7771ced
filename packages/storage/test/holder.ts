/**
 * A child process that opens a storage and prints `open` or the error. It then writes entries and prints each durable
 * index until it is killed. If given a user ID, it first switches to that user.
 */
import * as FileStorage from "@effect-raft/storage/FileStorage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import * as Entries from "effect-raft/Entries"
import { Storage } from "effect-raft/Storage"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { writeSync } from "node:fs"

const [name, path = "", count = "0", uid = ""] = process.argv.slice(2)
if (uid !== "") process.setuid?.(Number(uid))

const layer = name === "SqliteStorage" ? SqliteStorage.layer({ file: path }) : FileStorage.layer({ directory: path })

// `console.log` may be asynchronous, and the line must be written before the next write starts.
const printLine = (line: string): Effect.Effect<unknown> =>
  Effect.catchDefect(
    Effect.sync(() => writeSync(1, `${line}\n`)),
    // The pipe is full because the test has not read earlier lines yet.
    (defect) => Object(defect).code === "EAGAIN" ? Effect.delay(printLine(line), 1) : Effect.die(defect)
  )

const program = Effect.gen(function*() {
  const storage = Context.get(yield* Layer.build(layer), Storage)
  const { log } = yield* storage.open({ cluster: "test", node: "n1", incarnation: 7 })
  yield* printLine("open")
  for (let index = log.last + 1; index <= log.last + Number(count); index++) {
    const entries = Entries.commands(index, 1, [Buffer.from(`entry ${index}`)])
    yield* storage.write([{ hardState: undefined, truncateAfter: undefined, entries, boundary: undefined }])
    yield* printLine(`${index}`)
  }
  return yield* Effect.callback<never>(() => {
    // Keeps the process alive.
    process.stdin.resume()
  })
})

await Effect.runPromise(
  program.pipe(Effect.scoped, Effect.catch((error) => printLine(`${error.message}\n${error.reason._tag}`)))
)

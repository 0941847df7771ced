/** A process that exhausts its file descriptors, as clients can, and then opens more files for its storage. */
import * as FileStorage from "@effect-raft/storage/FileStorage"
import { Effect, Stream } from "effect"
import * as Entries from "effect-raft/Entries"
import { Storage } from "effect-raft/Storage"
import { openSync } from "node:fs"
import { devNull } from "node:os"

const [directory = ""] = process.argv.slice(2)

const exhaust = Effect.sync(() => {
  try {
    while (true) openSync(devNull, "r")
  } catch (cause) {
    if (!String(cause).includes("EMFILE")) throw cause
  }
})

const program = Effect.gen(function*() {
  const storage = yield* Storage
  yield* storage.open({ cluster: "test", node: "n1", incarnation: 7 })
  yield* exhaust
  for (let index = 1; index <= 40; index++) {
    const entries = Entries.commands(index, 1, [Buffer.alloc(16_384, "-")])
    yield* storage.write([{ hardState: undefined, truncateAfter: undefined, entries, boundary: undefined }])
    yield* storage.takeSnapshot(index, Stream.make(Buffer.from("state")))
  }
  console.log("40")
})

await Effect.runPromise(Effect.provide(program, FileStorage.layer({ directory, segmentBytes: 131_072 })))

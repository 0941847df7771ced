/** Tests that a storage detects the loss of its files. */
import * as FileStorage from "@effect-raft/storage/FileStorage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Option } from "effect"
import * as Entries from "effect-raft/Entries"
import type { Storage, StorageWrite } from "effect-raft/Storage"
import { copyFileSync, mkdirSync, renameSync, rmSync } from "node:fs"
import { join } from "node:path"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import { identity } from "../../workload.ts"

const kinds = {
  FileStorage: {
    make: (directory: string) => FileStorage.make({ directory, segmentBytes: 64 * 1024 }),
    file: "0000000000000001.wal"
  },
  SqliteStorage: { make: (directory: string) => SqliteStorage.make({ file: join(directory, "n1.db") }), file: "n1.db" }
}

const sabotages: Readonly<Record<string, (directory: string, file: string) => void>> = {
  "the directory is deleted": (directory) => rmSync(directory, { recursive: true }),
  "the directory is deleted and recreated": (directory) => {
    rmSync(directory, { recursive: true })
    mkdirSync(directory)
  },
  "the directory is moved": (directory) => renameSync(directory, `${directory}.old`),
  "the file is deleted": (_, file) => rmSync(file),
  "the file is replaced by a copy": (_, file) => {
    copyFileSync(file, `${file}.copy`)
    renameSync(`${file}.copy`, file)
  }
}

const entry = (index: number): StorageWrite => ({
  hardState: undefined,
  truncateAfter: undefined,
  entries: Entries.commands(index, 1, [new Uint8Array(20_000)]),
  boundary: undefined
})

const watch = (storage: Storage["Service"]) =>
  Effect.forkChild(storage.watch?.(() => Effect.void) ?? assert.fail("the storage has no monitor"))

const opened = Effect.fnUntraced(function*(kind: keyof typeof kinds) {
  const directory = join(yield* temporaryDirectory, "n1")
  const storage = yield* kinds[kind].make(directory)
  yield* storage.open(identity)
  return { directory, storage, watching: yield* watch(storage) }
})

it.live("a storage detects within seconds that its files are lost", () =>
  Effect.forEach(
    (["FileStorage", "SqliteStorage"] as const).flatMap((kind) =>
      Object.entries(sabotages).map(([what, sabotage]) => [kind, what, sabotage] as const)
    ),
    Effect.fnUntraced(function*([kind, what, sabotage]) {
      const { directory, watching } = yield* opened(kind)
      yield* Effect.sleep(1200)
      sabotage(directory, join(directory, kinds[kind].file))
      const error = yield* Effect.timeoutOption(Effect.flip(Fiber.join(watching)), 10_000)
      const expected = /^find failed on .*n1.* while the node was using it, so its writes are lost$/
      assert.match(Option.isSome(error) ? error.value.message : "nothing", expected, `${kind}: ${what}`)
    }),
    { concurrency: "unbounded", discard: true }
  ))

it.live("a storage keeps running while it creates and deletes its own files", () =>
  Effect.gen(function*() {
    const { storage, watching } = yield* opened("FileStorage")
    for (let index = 1; index <= 60; index++) {
      yield* storage.write([entry(index)])
      yield* Effect.sleep(50)
    }
    assert.isTrue(Option.isNone(yield* Effect.timeoutOption(Fiber.await(watching), 1)))
  }))

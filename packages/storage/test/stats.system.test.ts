/** Tests the optional parts of the `Storage` contract: the data size and the snapshot age. */
import { FileStorage } from "@effect-raft/storage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Stream } from "effect"
import { Storage } from "effect-raft/Storage"
import { join } from "node:path"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"
import { boundaryAt, entries } from "./LongWorkload.ts"
import { identity, write } from "./workload.ts"

const layers = {
  FileStorage: (directory: string) => FileStorage.layer({ directory }),
  SqliteStorage: (directory: string) => SqliteStorage.layer({ file: join(directory, "node.db") })
}

describe("a storage reports its size and the age of its snapshot", () => {
  for (const [name, layerIn] of Object.entries(layers)) {
    it.live(`${name}`, () =>
      Effect.gen(function*() {
        const layer = layerIn(yield* temporaryDirectory)
        const opened = Effect.gen(function*() {
          const storage = Context.get(yield* Layer.build(Layer.fresh(layer)), Storage)
          return { storage, loaded: yield* storage.open(identity) }
        })
        yield* Effect.scoped(Effect.gen(function*() {
          const { loaded, storage } = yield* opened
          assert.isUndefined(loaded.snapshotAge)
          yield* storage.write([write({ entries: entries(1, 1, 3) })])
          const taken = yield* storage.takeSnapshot(2, Stream.make(new Uint8Array(9)))
          yield* storage.write([write({ snapshot: { ...boundaryAt(2, 1), ...taken } })])
          assert.isAbove(storage.size?.() ?? 0, 0)
        }))
        yield* Effect.sleep(50)
        assert.isAtLeast((yield* Effect.scoped(opened)).loaded.snapshotAge ?? 0, 45)
      }))
  }
})

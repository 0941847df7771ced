/** Compaction retains `maxKeptBytes` of entries, measured by reading them back from each storage. */
import * as FileStorage from "@effect-raft/storage/FileStorage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Random } from "effect"
import { MemoryNetwork, MemoryStorage, Raft, RaftConfig, StateMachine } from "effect-raft"
import { Storage } from "effect-raft/Storage"
import { join } from "node:path"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"

const [maxKeptBytes, batch] = [512 * 1024, 16 * 1024]
const maxError = maxKeptBytes / 16 + 2.1 * batch

const storages = {
  memory: () => MemoryStorage.layerDisk(MemoryStorage.makeDisk()),
  file: (directory: string) => FileStorage.layer({ directory, segmentBytes: 128 * 1024 }),
  sqlite: (directory: string) => SqliteStorage.layer({ file: join(directory, "node.db") })
}

const machine = StateMachine.make({
  apply: () => 0,
  read: () => 0,
  snapshot: () => new Uint8Array(1),
  restore: () => {}
})

const node = Raft.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "n1" }] } }).pipe(Layer.provide([
  Layer.succeed(StateMachine.StateMachine, machine),
  Layer.provide(MemoryNetwork.layerTransport, MemoryNetwork.layer()),
  RaftConfig.layer({ maxKeptBytes, maxMessageBytes: batch / 2, entriesKept: 1e8, requestTimeout: 60_000 })
]))

/** Proposes `total` bytes in commands of random sizes, up to a random maximum. */
const write = Effect.fnUntraced(function*(raft: Raft.Raft["Service"], total: number) {
  const largest = 250 * 4 ** (yield* Random.nextIntBetween(0, 3))
  const sizes: Array<number> = []
  for (let sum = 0; sum < total; sum += sizes.at(-1) ?? 0) sizes.push(yield* Random.nextIntBetween(1, largest))
  yield* Effect.forEach(sizes, (size) => raft.propose(new Uint8Array(size)), { concurrency: 64, discard: true })
})

it.live.each(["memory", "file", "sqlite"] as const)(
  "%s storage retains maxKeptBytes for random entry sizes, across restarts",
  (name) =>
    Effect.gen(function*() {
      const layer = Layer.provideMerge(node, storages[name](yield* temporaryDirectory))
      for (let start = 0; start < 4; start++) {
        yield* Effect.scoped(Effect.gen(function*() {
          const services = yield* Layer.build(layer)
          const [raft, storage] = [Context.get(services, Raft.Raft), Context.get(services, Storage)]
          if (start === 0) yield* write(raft, maxKeptBytes)
          for (let round = 0; round < 2; round++) {
            yield* write(raft, 50_000)
            yield* raft.snapshot
            const { first, snapshot } = yield* raft.status
            const { bytes } = yield* storage.read(first, snapshot, 100 * maxKeptBytes)
            assert.isAtLeast(bytes.length, maxKeptBytes)
            assert.isAtMost(bytes.length, maxKeptBytes + maxError)
            yield* write(raft, yield* Random.nextIntBetween(0, maxKeptBytes / 2))
          }
        }))
      }
    }).pipe(Effect.provide(Logger.layer([])))
)

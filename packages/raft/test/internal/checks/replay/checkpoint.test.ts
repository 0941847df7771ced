import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { MemoryStorage } from "effect-raft"
import * as Checkpoint from "../../../../src/internal/checks/replay/checkpoint.ts"

it.effect("loads a checkpoint of several chunks", () =>
  Effect.gen(function*() {
    const storage = yield* MemoryStorage.make(MemoryStorage.makeDisk())
    yield* storage.open({ cluster: "raft", node: "n1", incarnation: 1 })
    const saved = yield* Checkpoint.save(storage.files!, Stream.make(Uint8Array.of(1), Uint8Array.of(2)), undefined)
    const loaded: Array<number> = []
    const failure = yield* Checkpoint.load(storage.files!, saved!, {
      replace: (bytes) => Stream.runForEach(bytes, (chunk) => Effect.sync(() => loaded.push(...chunk)))
    })
    assert.deepStrictEqual([failure, loaded], [undefined, [1, 2]])
  }))

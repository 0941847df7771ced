import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Entries from "../../../src/Entries.ts"
import { ApplyBatches } from "../../../src/internal/driver/applyBatches.ts"
import { LogCache } from "../../../src/internal/driver/logCache.ts"
import * as MemoryStorage from "../../../src/MemoryStorage.ts"

it.effect.each([1, 1000])(
  "a backlog is copied about once, although each batch ends early: %i entries per append",
  (perAppend) =>
    Effect.gen(function*() {
      const [count, payload, tail] = [3000, new Uint8Array(99), new LogCache(1e9)]
      for (let first = 1; first <= count; first += perAppend) {
        tail.append({
          ...Entries.commands(1, 1, Array(perAppend).fill(payload)),
          first,
          runs: [{ start: first, term: 1 }]
        })
      }
      const batches = new ApplyBatches(yield* MemoryStorage.make(MemoryStorage.makeDisk()), tail)
      batches.adapt(100_000, 0)
      const buffers = new Set<ArrayBufferLike>()
      let offered = 0
      for (let applied = 0; applied < count; applied += 2) {
        const entries = batches.next(applied, count)!
        assert.strictEqual(entries.first, applied + 1)
        buffers.add(entries.bytes.buffer)
        offered += entries.ends.length
        batches.adapt(batches.consume(entries, applied + 2), 0)
      }
      assert.isBelow([...buffers].reduce((sum, { byteLength }) => sum + byteLength, 0), 3 * 100 * count)
      assert.isBelow(offered, 20 * count)
    })
)

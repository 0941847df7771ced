/** Tests which entries the log cache keeps in memory. */
import { assert, describe, it } from "@effect/vitest"
import * as Entries from "../../../src/Entries.ts"
import { LogCache } from "../../../src/internal/driver/logCache.ts"
import { collectGarbage } from "../../fixtures/collectGarbage.ts"

const kibibyte = 1024

describe("the log cache", () => {
  it("frees the bytes of evicted entries", async () => {
    const cache = new LogCache(100 * kibibyte)
    const seen: Array<WeakRef<Uint8Array>> = []
    for (let index = 1; index <= 200; index++) {
      const entries = Entries.commands(index, 1, [new Uint8Array(10 * kibibyte)])
      seen.push(new WeakRef(entries.bytes))
      cache.append(entries)
      cache.release(index, 0)
    }

    // A dereferenced `WeakRef` stays strong until the end of the event loop iteration.
    await new Promise((resolve) => setImmediate(resolve))
    collectGarbage()

    const held = seen.filter((bytes) => bytes.deref() !== undefined).length
    assert.isAtLeast(held, 9)
    assert.isAtMost(held, 12)
    assert.isDefined(cache.read(200, 200, kibibyte))
    assert.isUndefined(cache.read(1, 1, kibibyte))
  })

  it("evicts most entries that no task needs, and none that a task needs", () => {
    const cache = new LogCache(32 * 1024 * kibibyte)
    for (let index = 1; index <= 400; index++) {
      cache.append(Entries.commands(index, 1, [new Uint8Array(10 * kibibyte)]))
    }
    const first = (unwanted: number) => {
      cache.release(400, unwanted)
      return cache.start
    }

    assert.strictEqual(first(0), 1)
    assert.strictEqual(first(200), 201)
    assert.approximately(first(400), 300, 5)
  })

  it("keeps entries that are not durable yet", () => {
    const cache = new LogCache(32 * 1024 * kibibyte)
    for (let index = 1; index <= 400; index++) {
      cache.append(Entries.commands(index, 1, [new Uint8Array(10 * kibibyte)]))
    }
    cache.release(100, 400)

    assert.strictEqual(cache.start, 101)
  })

  it("keeps entries that replace durable entries until they are durable too", () => {
    const cache = new LogCache(100 * kibibyte)
    const append = (index: number, term: number) =>
      cache.append(Entries.commands(index, term, [new Uint8Array(10 * kibibyte)]))
    for (let index = 1; index <= 5; index++) append(index, 1)
    cache.release(5, 0)
    for (let index = 3; index <= 20; index++) append(index, 2)

    assert.strictEqual(cache.start, 3)
    assert.isTrue(cache.isFull)
  })

  it("frees the capacity of replaced entries", () => {
    const cache = new LogCache(100 * kibibyte)
    for (let term = 1; term <= 50; term++) cache.append(Entries.commands(1, term, [new Uint8Array(10 * kibibyte)]))
    assert.isFalse(cache.isFull)
  })

  it("keeps the prefix of a partly replaced batch, and counts each entry once", () => {
    const cache = new LogCache(100 * kibibyte)
    const command = new Uint8Array(10 * kibibyte)
    for (let index = 1; index <= 50; index += 2) {
      cache.append(Entries.commands(index, 1, [command, command]))
      cache.append(Entries.commands(index + 1, 2, [command]))
      assert.deepStrictEqual(cache.read(index, index + 1, 100 * kibibyte)?.runs, [
        { start: index, term: 1 },
        { start: index + 1, term: 2 }
      ])
      cache.release(index + 1, index + 1)
    }
    assert.isFalse(cache.isFull)
    cache.append(Entries.commands(51, 2, Array.from({ length: 11 }, () => command)))
    assert.isTrue(cache.isFull)
  })

  it("still finds the remaining entries after thousands of evictions", () => {
    const cache = new LogCache(100 * kibibyte)
    for (let index = 1; index <= 5000; index++) {
      cache.append(Entries.commands(index, 1, [new Uint8Array(kibibyte)]))
      cache.release(index, 0)
    }

    assert.isAbove(cache.start, 4800)
    assert.isBelow(cache.start, 4950)
    for (let index = cache.start; index < 5000; index++) {
      assert.strictEqual(cache.read(index, index + 1, 10 * kibibyte)?.first, index)
    }
  })

  it("retains no memory for evicted entries", () => {
    const cache = new LogCache(kibibyte)
    collectGarbage()
    const before = process.memoryUsage().heapUsed
    for (let index = 1; index <= 1_000_000; index++) {
      cache.append({ first: index, runs: [], bytes: new Uint8Array(0), ends: [0] })
      cache.release(index, index)
    }
    collectGarbage()

    assert.isBelow(process.memoryUsage().heapUsed - before, 1024 * kibibyte)
    assert.isAbove(cache.start, 999_000)
  })
})

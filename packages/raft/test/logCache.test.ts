/** Tests which bytes the end of the log keeps in memory. */
import { assert, describe, it } from "@effect/vitest"
import * as Entries from "../src/Entries.ts"
import { LogCache } from "../src/internal/driver/logCache.ts"
import { collectGarbage } from "./collectGarbage.ts"

const kibibyte = 1024

describe("the tail of a log", () => {
  it("frees the bytes that it has dropped", async () => {
    const tail = new LogCache(100 * kibibyte)
    const seen: Array<WeakRef<Uint8Array>> = []
    for (let index = 1; index <= 200; index++) {
      const entries = Entries.commands(index, 1, [new Uint8Array(10 * kibibyte)])
      seen.push(new WeakRef(entries.bytes))
      tail.append(entries)
      tail.release(index, 0)
    }

    // A weak reference that was read stays strong until the end of the turn.
    await new Promise((resolve) => setImmediate(resolve))
    collectGarbage()

    const held = seen.filter((bytes) => bytes.deref() !== undefined).length
    assert.isAtLeast(held, 9)
    assert.isAtMost(held, 12)
    assert.isDefined(tail.read(200, 200, kibibyte))
    assert.isUndefined(tail.read(1, 1, kibibyte))
  })

  it("frees all but a little of what no task needs, and nothing that one needs", () => {
    const tail = new LogCache(32 * 1024 * kibibyte)
    for (let index = 1; index <= 400; index++) {
      tail.append(Entries.commands(index, 1, [new Uint8Array(10 * kibibyte)]))
    }
    const first = (unwanted: number) => {
      tail.release(400, unwanted)
      return tail.start
    }

    assert.strictEqual(first(0), 1)
    assert.strictEqual(first(200), 201)
    assert.approximately(first(400), 300, 5)
  })

  it("keeps what is not on the disk yet", () => {
    const tail = new LogCache(32 * 1024 * kibibyte)
    for (let index = 1; index <= 400; index++) {
      tail.append(Entries.commands(index, 1, [new Uint8Array(10 * kibibyte)]))
    }
    tail.release(100, 400)

    assert.strictEqual(tail.start, 101)
  })

  it("keeps new entries that replace durable ones, until the disk has them too", () => {
    const tail = new LogCache(100 * kibibyte)
    const append = (index: number, term: number) =>
      tail.append(Entries.commands(index, term, [new Uint8Array(10 * kibibyte)]))
    for (let index = 1; index <= 5; index++) append(index, 1)
    tail.release(5, 0)
    for (let index = 3; index <= 20; index++) append(index, 2)

    assert.strictEqual(tail.start, 3)
    assert.isTrue(tail.isFull)
  })

  it("has room for others after entries were replaced", () => {
    const tail = new LogCache(100 * kibibyte)
    for (let term = 1; term <= 50; term++) tail.append(Entries.commands(1, term, [new Uint8Array(10 * kibibyte)]))
    assert.isFalse(tail.isFull)
  })

  it("keeps the first entries of a piece whose last ones are replaced, and counts each once", () => {
    const tail = new LogCache(100 * kibibyte)
    const command = new Uint8Array(10 * kibibyte)
    for (let index = 1; index <= 50; index += 2) {
      tail.append(Entries.commands(index, 1, [command, command]))
      tail.append(Entries.commands(index + 1, 2, [command]))
      assert.deepStrictEqual(tail.read(index, index + 1, 100 * kibibyte)?.runs, [
        { start: index, term: 1 },
        { start: index + 1, term: 2 }
      ])
      tail.release(index + 1, index + 1)
    }
    assert.isFalse(tail.isFull)
    tail.append(Entries.commands(51, 2, Array.from({ length: 11 }, () => command)))
    assert.isTrue(tail.isFull)
  })

  it("still finds all others after it has dropped thousands", () => {
    const tail = new LogCache(100 * kibibyte)
    for (let index = 1; index <= 5000; index++) {
      tail.append(Entries.commands(index, 1, [new Uint8Array(kibibyte)]))
      tail.release(index, 0)
    }

    assert.isAbove(tail.start, 4800)
    assert.isBelow(tail.start, 4950)
    for (let index = tail.start; index < 5000; index++) {
      assert.strictEqual(tail.read(index, index + 1, 10 * kibibyte)?.first, index)
    }
  })

  it("needs no memory for the entries that it has dropped", () => {
    const tail = new LogCache(kibibyte)
    collectGarbage()
    const before = process.memoryUsage().heapUsed
    for (let index = 1; index <= 1_000_000; index++) {
      tail.append({ first: index, runs: [], bytes: new Uint8Array(0), ends: [0] })
      tail.release(index, index)
    }
    collectGarbage()

    assert.isBelow(process.memoryUsage().heapUsed - before, 1024 * kibibyte)
    assert.isAbove(tail.start, 999_000)
  })
})

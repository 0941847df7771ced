import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { Clock } from "effect/Clock"
import { failed, type File } from "../../../src/internal/disk/file.ts"
import { FsyncPolicy, type SyncOn } from "../../../src/internal/wal/fsyncPolicy.ts"

/**
 * A file with adjustable latencies, and a function that appends bytes and returns where they were written and fsynced.
 */
const setUp = Effect.fnUntraced(function*(syncOn: SyncOn) {
  let now = 0n
  /** Latencies in milliseconds. Work in the thread pool also waits for a free core. */
  const latency = { write: 0.01, sync: 0.1, pool: 0 }
  const broken: { call?: "write" | "sync" } = {}
  const error = failed("write", "log", new Error("EIO"))
  const calls: Array<string> = []
  const call = (where: string, milliseconds: number): undefined => {
    now += BigInt(Math.round(milliseconds * 1_000_000))
    calls.push(where)
  }
  const sizeOf = ([bytes]: ReadonlyArray<Uint8Array>): number => bytes?.length ?? 0
  const sync = Effect.sync(() => call("pool", latency.sync + latency.pool))
  const file: File = {
    path: "log",
    size: Effect.succeed(0),
    read: () => Effect.succeed(0),
    write: (buffers) =>
      broken.call === "write"
        ? Effect.fail(error)
        : Effect.sync(() => (call("pool", latency.write + latency.pool), sizeOf(buffers))),
    truncate: () => Effect.void,
    syncData: Effect.suspend(() => broken.call === "sync" ? Effect.fail(error) : sync),
    sync,
    onEventLoop: {
      direct: undefined,
      write: (buffers) => broken.call === "write" ? error : (call("loop", latency.write), sizeOf(buffers)),
      syncData: () => broken.call === "sync" ? error : call("loop", latency.sync)
    }
  }
  const clock = yield* Clock
  const policy = new FsyncPolicy({ ...clock, monotonicTimeNanosUnsafe: () => now }, { syncOn, isDirect: true })
  const append = (size: number, inBackground?: boolean) =>
    Effect.suspend(() => {
      calls.length = 0
      const left = policy.append(file, { buffers: [new Uint8Array(size)], size, needed: size }, 0, inBackground)
      return Effect.map(left ?? Effect.void, () => calls.join())
    })
  const appendMany = (count: number, inBackground?: boolean) =>
    Effect.forEach(Array.from({ length: count }), () => append(100, inBackground), { discard: true })
  return { append, appendMany, broken, latency }
})

describe("a small batch", () => {
  it.effect("is fsynced on the event loop while the disk is fast", () =>
    Effect.gen(function*() {
      const { append, appendMany, latency } = yield* setUp("adaptive")
      assert.strictEqual(yield* append(100), "pool,pool")
      yield* appendMany(20)
      assert.strictEqual(yield* append(100), "loop,loop")

      // A few slow fsyncs do not change the policy.
      latency.sync = 3
      yield* append(100)
      latency.sync = 0.1
      assert.strictEqual(yield* append(100), "loop,loop")

      latency.sync = 200
      assert.strictEqual(yield* append(100), "loop,loop")
      assert.strictEqual(yield* append(100), "loop,pool")
      latency.sync = 0.1
      yield* appendMany(60)
      assert.strictEqual(yield* append(100), "loop,loop")
    }))

  it.effect("is written in the thread pool while the system throttles writes", () =>
    Effect.gen(function*() {
      const { append, appendMany, latency } = yield* setUp("adaptive")
      yield* appendMany(20)
      latency.write = 200
      assert.strictEqual(yield* append(100), "loop,loop")
      yield* appendMany(60)
      assert.strictEqual(yield* append(100), "pool,pool")
      latency.write = 0.01
      yield* appendMany(60)
      assert.strictEqual(yield* append(100), "loop,loop")
    }))

  it.effect("is not considered slow when threads wait for a core", () =>
    Effect.gen(function*() {
      const { append, appendMany, latency } = yield* setUp("adaptive")
      yield* appendMany(20)
      latency.pool = 4
      yield* appendMany(20, true)
      assert.strictEqual(yield* append(100, true), "loop,pool")
      assert.strictEqual(yield* append(100), "loop,loop")
    }))

  it.effect("is fsynced in the thread pool after the disk has stalled there", () =>
    Effect.gen(function*() {
      const { append, appendMany, latency } = yield* setUp("adaptive")
      yield* appendMany(20)
      latency.sync = 200
      yield* append(100, true)
      assert.strictEqual(yield* append(100), "loop,pool")
    }))

  it.effect("is fsynced where syncOn specifies", () =>
    Effect.gen(function*() {
      for (const [syncOn, expected] of [["event-loop", "loop,loop"], ["thread-pool", "pool,pool"]] as const) {
        const { append, latency } = yield* setUp(syncOn)
        for (const milliseconds of [0.1, 500, 0.1]) {
          latency.sync = milliseconds
          assert.strictEqual(yield* append(100), expected)
        }
      }
    }))
})

it.effect("a batch fails if the write or fsync fails, on the event loop or in the thread pool", () =>
  Effect.gen(function*() {
    for (const syncOn of ["event-loop", "thread-pool"] as const) {
      for (const call of ["write", "sync"] as const) {
        const { append, broken } = yield* setUp(syncOn)
        broken.call = call
        assert.include((yield* Effect.flip(append(100))).message, "EIO")
      }
    }
  }))

describe("a batch off the critical path", () => {
  it.effect("is fsynced in the background", () =>
    Effect.gen(function*() {
      const { append, appendMany } = yield* setUp("adaptive")
      yield* appendMany(20)
      assert.strictEqual(yield* append(100, true), "loop,pool")
    }))
})

describe("a large batch", () => {
  it.effect("is written and fsynced in the background", () =>
    Effect.gen(function*() {
      const { append, appendMany } = yield* setUp("adaptive")
      yield* appendMany(20)
      assert.strictEqual(yield* append(500_000), "loop,loop")
      assert.strictEqual(yield* append(600_000), "pool,pool")
    }))
})

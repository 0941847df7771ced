import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { Clock } from "effect/Clock"
import { failed, type File } from "../src/internal/disk/file.ts"
import { FsyncPolicy, type SyncOn } from "../src/internal/wal/fsyncPolicy.ts"

/** A file with adjustable delays, and a function that appends bytes and returns who wrote and synced them. */
const setUp = Effect.fnUntraced(function*(syncOn: SyncOn) {
  let now = 0n
  /** In milliseconds. Work on the thread pool also waits for a free core. */
  const taken = { write: 0.01, sync: 0.1, pool: 0 }
  const broken: { call?: "write" | "sync" } = {}
  const error = failed("write", "log", new Error("EIO"))
  const calls: Array<string> = []
  const call = (who: string, milliseconds: number): undefined => {
    now += BigInt(Math.round(milliseconds * 1_000_000))
    calls.push(who)
  }
  const sizeOf = ([bytes]: ReadonlyArray<Uint8Array>): number => bytes?.length ?? 0
  const sync = Effect.sync(() => call("pool", taken.sync + taken.pool))
  const file: File = {
    path: "log",
    size: Effect.succeed(0),
    read: () => Effect.succeed(0),
    write: (buffers) =>
      broken.call === "write"
        ? Effect.fail(error)
        : Effect.sync(() => (call("pool", taken.write + taken.pool), sizeOf(buffers))),
    truncate: () => Effect.void,
    syncData: Effect.suspend(() => broken.call === "sync" ? Effect.fail(error) : sync),
    sync,
    onEventLoop: {
      direct: undefined,
      write: (buffers) => broken.call === "write" ? error : (call("loop", taken.write), sizeOf(buffers)),
      syncData: () => broken.call === "sync" ? error : call("loop", taken.sync)
    }
  }
  const clock = yield* Clock
  const pace = new FsyncPolicy({ ...clock, monotonicTimeNanosUnsafe: () => now }, { syncOn, isDirect: true })
  const append = (size: number, inBackground?: boolean) =>
    Effect.suspend(() => {
      calls.length = 0
      const left = pace.append(file, { pieces: [new Uint8Array(size)], size, needed: size }, 0, inBackground)
      return Effect.map(left ?? Effect.void, () => calls.join())
    })
  const appendMany = (count: number, inBackground?: boolean) =>
    Effect.forEach(Array.from({ length: count }), () => append(100, inBackground), { discard: true })
  return { append, appendMany, broken, taken }
})

describe("a small batch", () => {
  it.effect("is synced on the event loop while the disk is quick", () =>
    Effect.gen(function*() {
      const { append, appendMany, taken } = yield* setUp("adaptive")
      assert.strictEqual(yield* append(100), "pool,pool")
      yield* appendMany(20)
      assert.strictEqual(yield* append(100), "loop,loop")

      // A few slow syncs do not matter.
      taken.sync = 3
      yield* append(100)
      taken.sync = 0.1
      assert.strictEqual(yield* append(100), "loop,loop")

      taken.sync = 200
      assert.strictEqual(yield* append(100), "loop,loop")
      assert.strictEqual(yield* append(100), "loop,pool")
      taken.sync = 0.1
      yield* appendMany(60)
      assert.strictEqual(yield* append(100), "loop,loop")
    }))

  it.effect("is written by the thread pool while the system delays writers", () =>
    Effect.gen(function*() {
      const { append, appendMany, taken } = yield* setUp("adaptive")
      yield* appendMany(20)
      taken.write = 200
      assert.strictEqual(yield* append(100), "loop,loop")
      yield* appendMany(60)
      assert.strictEqual(yield* append(100), "pool,pool")
      taken.write = 0.01
      yield* appendMany(60)
      assert.strictEqual(yield* append(100), "loop,loop")
    }))

  it.effect("does not count as slow because threads wait for a core", () =>
    Effect.gen(function*() {
      const { append, appendMany, taken } = yield* setUp("adaptive")
      yield* appendMany(20)
      taken.pool = 4
      yield* appendMany(20, true)
      assert.strictEqual(yield* append(100, true), "loop,pool")
      assert.strictEqual(yield* append(100), "loop,loop")
    }))

  it.effect("is synced by the thread pool after the disk has stalled there", () =>
    Effect.gen(function*() {
      const { append, appendMany, taken } = yield* setUp("adaptive")
      yield* appendMany(20)
      taken.sync = 200
      yield* append(100, true)
      assert.strictEqual(yield* append(100), "loop,pool")
    }))

  it.effect("is synced where the options say", () =>
    Effect.gen(function*() {
      for (const [syncOn, expected] of [["event-loop", "loop,loop"], ["thread-pool", "pool,pool"]] as const) {
        const { append, taken } = yield* setUp(syncOn)
        for (const milliseconds of [0.1, 500, 0.1]) {
          taken.sync = milliseconds
          assert.strictEqual(yield* append(100), expected)
        }
      }
    }))
})

it.effect("a batch fails if the disk can neither write nor sync it, whoever does it", () =>
  Effect.gen(function*() {
    for (const syncOn of ["event-loop", "thread-pool"] as const) {
      for (const call of ["write", "sync"] as const) {
        const { append, broken } = yield* setUp(syncOn)
        broken.call = call
        assert.include((yield* Effect.flip(append(100))).message, "EIO")
      }
    }
  }))

describe("a batch for which no caller waits", () => {
  it.effect("is synced in the background", () =>
    Effect.gen(function*() {
      const { append, appendMany } = yield* setUp("adaptive")
      yield* appendMany(20)
      assert.strictEqual(yield* append(100, true), "loop,pool")
    }))
})

describe("a large batch", () => {
  it.effect("is written and synced in the background", () =>
    Effect.gen(function*() {
      const { append, appendMany } = yield* setUp("adaptive")
      yield* appendMany(20)
      assert.strictEqual(yield* append(500_000), "loop,loop")
      assert.strictEqual(yield* append(600_000), "pool,pool")
    }))
})

/** The WAL limit, with a WAL that grows by 1 MiB every 100 ms and can be truncated only without readers. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import { statSync } from "node:fs"
import { join } from "node:path"
import { eventually } from "../../../../../test/fixtures/eventually.ts"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import { FileStore } from "../../../src/internal/sqlite/stores/fileStore.ts"
import { maxWalBytes, WalLimit } from "../../../src/internal/workers/walLimit.ts"
import { OneDatabase } from "../../OneDatabase.ts"
import { startMember } from "../../singleMember.ts"

/** Starts a read of `duration` twice per `duration`. Returns the largest WAL and the longest wait. */
const overlap = Effect.fnUntraced(function*(kind: "view" | "query", duration: number, hasEndlessView = false) {
  const seen = { bytes: 0, maxBytes: 0, maxWait: 0, readers: 0 }
  const limit = new WalLimit({
    clock: yield* Clock.Clock,
    walBytes: () => seen.bytes,
    isPinned: () => false,
    needsTruncation: Effect.succeed(true),
    truncate: Effect.sync(() => {
      if (seen.readers === 0) seen.bytes = 0
      return seen.readers === 0
    })
  })
  const read = Effect.gen(function*() {
    const requestedAt = yield* Clock.currentTimeMillis
    const run = Effect.gen(function*() {
      seen.maxWait = Math.max(seen.maxWait, (yield* Clock.currentTimeMillis) - requestedAt)
      seen.readers++
      yield* Effect.sleep(duration)
      seen.readers--
    })
    yield* kind === "view" ? Effect.scoped(Effect.andThen(limit.admitView, run)) : limit.admitQuery(run)
  })
  const write = Effect.sync(() => {
    seen.maxBytes = Math.max(seen.maxBytes, seen.bytes += 1024 * 1024)
    limit.check()
  })
  yield* Effect.forkScoped(limit.run)
  if (hasEndlessView) yield* Effect.andThen(limit.admitView, TestClock.adjust(60_000))
  yield* Effect.forkScoped(Effect.forever(Effect.delay(write, 100)))
  yield* Effect.forkScoped(Effect.forever(Effect.delay(Effect.forkScoped(read), duration / 2)))
  yield* TestClock.adjust(Math.max(30_000, 5 * duration))
  return seen
})

it.effect.each(["view", "query"] as const)(
  "the WAL is truncated beside overlapping reads of the kind %s",
  (kind) =>
    Effect.gen(function*() {
      const { maxBytes, maxWait } = yield* overlap(kind, 1000)
      assert.isBelow(maxBytes, 1.5 * maxWalBytes)
      assert.isAtMost(maxWait, 1100)
    })
)

it.effect.each([["view", 40_000], ["query", 8000]] as const)(
  "the WAL is bounded beside overlapping reads that outlast the initial wait: %s",
  ([kind, duration]) =>
    Effect.map(overlap(kind, duration), ({ maxBytes, maxWait }) => {
      assert.isBelow(maxBytes, maxWalBytes + 3 * duration / 100 * 1024 * 1024)
      assert.isAtMost(maxWait, duration + 100)
    })
)

it.effect("no view waits for a view that has been open for long", () =>
  Effect.map(overlap("view", 1000, true), ({ maxWait }) => assert.strictEqual(maxWait, 0)))

it.effect("a view is admitted although the writer is stuck and never truncates the WAL", () =>
  Effect.gen(function*() {
    const clock = yield* Clock.Clock
    const limit = new WalLimit({
      clock,
      walBytes: () => 2 * maxWalBytes,
      isPinned: () => false,
      needsTruncation: Effect.succeed(true),
      truncate: Effect.never
    })
    yield* Effect.forkScoped(limit.run)
    limit.check()
    yield* TestClock.adjust(1)
    const view = yield* Effect.forkChild(limit.admitView)
    yield* TestClock.adjust(4000)
    assert.isDefined(view.pollUnsafe())
  }))

it.live("the WAL of a large transaction is truncated only after its commit", () =>
  Effect.gen(function*() {
    const file = join(yield* temporaryDirectory, "app.db")
    const sql = yield* startMember({ file })
    const walBytes = () => statSync(`${file}-wal`).size
    yield* sql.withTransaction(Effect.gen(function*() {
      // No write may precede the transaction: its sample would roll the transaction back, and so allow a truncation.
      yield* sql`CREATE TABLE t (b)`
      while (walBytes() <= maxWalBytes) yield* sql`INSERT INTO t VALUES (zeroblob(4000000))`
      // The member checks its files once per second.
      yield* Effect.sleep(1500)
      assert.isAbove(walBytes(), maxWalBytes)
    }))
    yield* eventually("the WAL is truncated", walBytes, { until: (bytes) => bytes <= maxWalBytes, every: 50 })
  }))

it.effect("a truncation that a reader prevents rolls back an open transaction only once per commit", () =>
  Effect.map(temporaryDirectory, (directory) => {
    const one = new OneDatabase(new FileStore(join(directory, "app.db")))
    one.run("CREATE TABLE t (b)")
    one.database.freeze(1)
    const transaction = one.begin()
    for (const table of ["u", "v"]) {
      one.run(`CREATE TABLE ${table} (b)`)
      transaction.execute("INSERT INTO t VALUES (1)")
      assert.isTrue(one.database.needsWalTruncation(0))
      assert.isFalse(one.database.truncateWal())
      transaction.execute("INSERT INTO t VALUES (2)")
      assert.isFalse(one.database.needsWalTruncation(0))
    }
    one.database.close()
  }))

import { assert, it } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import { Failed, StorageError } from "effect-raft/Storage"
import { TestClock } from "effect/testing"
import * as Logs from "../../../../../test/fixtures/Logs.ts"
import { EngineClock } from "../../../src/internal/clocks/engineClock.ts"
import * as LogWriter from "../../../src/internal/driver/logWriter.ts"

it.effect("a closing node finishes its in-flight and queued writes", () =>
  Effect.gen(function*() {
    const written: Array<number> = []
    const storage = yield* MemoryStorage.make(MemoryStorage.makeDisk())
    const writer = LogWriter.make({
      storage: {
        ...storage,
        write: (writes) => Effect.andThen(Effect.sleep(10), Effect.sync(() => void written.push(writes.length)))
      },
      clock: new EngineClock(yield* Clock.Clock),
      inBackground: () => false,
      onPersisted: () => {},
      onTimed: () => {}
    })
    const running = yield* Effect.forkChild(writer.run, { startImmediately: true })
    const nothing = { boundary: undefined, entries: undefined, hardState: undefined, truncateAfter: undefined }
    for (const write of [1, 2, 3]) {
      writer.push(write, nothing)
      writer.start()
    }
    const closing = yield* Effect.forkChild(Fiber.interrupt(running), { startImmediately: true })
    yield* TestClock.adjust(100)

    assert.isDefined(closing.pollUnsafe())
    assert.deepStrictEqual(written, [1, 2])
  }))

it.effect("a closing node logs the failure of its last write", () =>
  Effect.gen(function*() {
    const lines: Array<string> = []
    const error = new StorageError({ reason: new Failed({ operation: "write", path: "log", cause: "EIO" }) })
    const writer = LogWriter.make({
      storage: { ...yield* MemoryStorage.make(MemoryStorage.makeDisk()), write: () => Effect.fail(error) },
      clock: new EngineClock(yield* Clock.Clock),
      inBackground: () => false,
      onPersisted: () => {},
      onTimed: () => {}
    })
    const logged = Effect.provide(writer.run, Logs.into(lines))
    const running = yield* Effect.forkChild(logged, { startImmediately: true })
    yield* TestClock.adjust(1)
    writer.push(1, { boundary: undefined, entries: undefined, hardState: undefined, truncateAfter: undefined })
    yield* Fiber.interrupt(running)
    assert.include(lines.join(), "write failed on log: EIO")
  }))

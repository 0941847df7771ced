import { assert, it } from "@effect/vitest"
import { Effect, Exit, Fiber } from "effect"
import { Fatal } from "effect-raft/RaftError"
import { ChangeNotifier } from "../../../../src/internal/commands/changes/changeNotifier.ts"
import { PackedCommands } from "../../../../src/internal/machine/packedCommands.ts"
import * as ChangeStream from "../../../../src/internal/service/definition/changeStream.ts"
import { collectGarbage } from "../../../fixtures/collectGarbage.ts"

it.effect("fibers waiting for a capability fail when the node stops", () =>
  Effect.gen(function*() {
    const feed = new ChangeNotifier()
    const waiting = yield* Effect.forkChild(feed.until(() => feed.agreed.includes("app/Likes")), {
      startImmediately: true
    })
    feed.stop(new Fatal({ reason: "Stopped", cause: undefined }))
    yield* Effect.yieldNow
    yield* Effect.yieldNow
    assert.isTrue(waiting.pollUnsafe() !== undefined && Exit.isFailure(yield* Fiber.await(waiting)))
  }))

it.effect("a change is found after many changes of another service", () =>
  Effect.gen(function*() {
    const feed = new ChangeNotifier()
    const commands = PackedCommands.of(Array.from({ length: 1000 }, (_, index) => ({
      position: { term: 1, index: index + 1 },
      payload: new Uint8Array(1)
    })))
    const runs = [{ start: 1, term: 1 }]
    feed.applied({ first: 1, last: 1000, runs, due: undefined, commands, replies: [], bytes: 1000 }, [])
    const read: ChangeStream.Source["read"] = ({ at }) => at.index === 1000 ? { _tag: "Due", at, now: 0 } : undefined
    const { changes } = yield* ChangeStream.next({ feed, read }, undefined)
    assert.deepStrictEqual(changes.map(({ at }) => at.index), [1000])
    assert.strictEqual(ChangeStream.read({ feed, read: () => undefined }, undefined).at?.index, 1000)
  }))

it.effect("a consumer receives Missed when a snapshot has replaced changes", () =>
  Effect.gen(function*() {
    const feed = new ChangeNotifier()
    const after = { origin: 0, term: 1, index: 5 }
    const read: ChangeStream.Source["read"] = () => assert.fail("there is no change")
    const waiting = yield* Effect.forkChild(ChangeStream.next({ feed, read }, after), { startImmediately: true })
    feed.restored({ term: 2, index: 20 }, [])
    const { changes } = yield* Fiber.join(waiting)
    assert.deepStrictEqual(changes, [{ _tag: "Missed", at: { origin: 0, term: 2, index: 20 } }])
  }))

it.effect("finished watchers do not leak memory", () =>
  Effect.gen(function*() {
    const feed = new ChangeNotifier()
    const watch = Effect.suspend(() => Effect.forkChild(feed.changed(feed.version), { startImmediately: true }))
    const watchAndCancel = Effect.flatMap(watch, Fiber.interrupt)
    const watchAndNotify = Effect.flatMap(watch, (watcher) => {
      feed.restored({ term: 1, index: 1 }, [])
      return Fiber.join(watcher)
    })
    yield* watchAndCancel
    yield* watchAndNotify
    collectGarbage()
    const before = process.memoryUsage().heapUsed
    for (let count = 0; count < 20_000; count++) yield* watchAndCancel
    for (let count = 0; count < 3000; count++) yield* watchAndNotify
    collectGarbage()
    assert.isBelow(process.memoryUsage().heapUsed - before, 512 * 1024)
  }))

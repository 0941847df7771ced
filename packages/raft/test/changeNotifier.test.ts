import { assert, it } from "@effect/vitest"
import { Effect, Exit, Fiber } from "effect"
import { Fatal } from "effect-raft/RaftError"
import { ChangeNotifier } from "../src/internal/commands/changes/changeNotifier.ts"
import { PackedCommands } from "../src/internal/driver/packedCommands.ts"
import * as ChangeStream from "../src/internal/service/watch/changeStream.ts"
import { collectGarbage } from "./collectGarbage.ts"

it.effect("those who wait for the other members are told when the node stops", () =>
  Effect.gen(function*() {
    const feed = new ChangeNotifier()
    const waiting = yield* Effect.forkChild(feed.untilAgreed("app/Likes"), { startImmediately: true })
    feed.stop(new Fatal({ reason: "Stopped", cause: undefined }))
    yield* Effect.yieldNow
    yield* Effect.yieldNow
    assert.isTrue(waiting.pollUnsafe() !== undefined && Exit.isFailure(yield* Fiber.await(waiting)))
  }))

it.effect("a change is found behind many of another service", () =>
  Effect.gen(function*() {
    const feed = new ChangeNotifier()
    const commands = PackedCommands.of(Array.from({ length: 1000 }, (_, place) => ({
      position: { term: 1, index: place + 1 },
      payload: new Uint8Array(1)
    })))
    const runs = [{ start: 1, term: 1 }]
    feed.applied({ first: 1, last: 1000, runs, due: undefined, commands, replies: [], bytes: 1000 }, [])
    const passed: Array<number> = []
    const read: ChangeStream.Source["read"] = ({ at }) => at.index === 1000 ? { _tag: "Due", at, now: 0 } : undefined
    const { changes } = yield* ChangeStream.next({ feed, read }, undefined, ({ index }) => passed.push(index))
    assert.deepStrictEqual(changes.map(({ at }) => at.index), [1000])
    assert.deepStrictEqual(passed, [256, 512, 768])
  }))

it.effect("a consumer learns that a snapshot has taken the place of changes", () =>
  Effect.gen(function*() {
    const feed = new ChangeNotifier()
    const after = { origin: 0, term: 1, index: 5 }
    const read: ChangeStream.Source["read"] = () => assert.fail("there is no change")
    const waiting = yield* Effect.forkChild(ChangeStream.next({ feed, read }, after), { startImmediately: true })
    feed.restored({ term: 2, index: 20 }, [])
    const { changes } = yield* Fiber.join(waiting)
    assert.deepStrictEqual(changes, [{ _tag: "Missed", at: { origin: 0, term: 2, index: 20 } }])
  }))

it.effect("a node needs no memory for watchers that have gone", () =>
  Effect.gen(function*() {
    const feed = new ChangeNotifier()
    const come = Effect.suspend(() => Effect.forkChild(feed.changed(feed.version), { startImmediately: true }))
    const comeAndGo = Effect.flatMap(come, Fiber.interrupt)
    const comeAndHear = Effect.flatMap(come, (told) => {
      feed.restored({ term: 1, index: 1 }, [])
      return Fiber.join(told)
    })
    yield* comeAndGo
    yield* comeAndHear
    collectGarbage()
    const before = process.memoryUsage().heapUsed
    for (let count = 0; count < 20_000; count++) yield* comeAndGo
    for (let count = 0; count < 3000; count++) yield* comeAndHear
    collectGarbage()
    assert.isBelow(process.memoryUsage().heapUsed - before, 512 * 1024)
  }))

/** A runner that has lost a shard without knowing must not answer its requests any more. */
import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { MemoryNetwork } from "effect-raft"
import { MessageStorage, Runner, RunnerAddress, RunnerStorage, ShardId } from "effect/cluster"
import * as Fixtures from "../../testing/src/internal/suites/messageStorage/fixtures.ts"
import * as TestStores from "./TestStores.ts"

const shard = ShardId.make("default", 1)

/** A runner in a process of its own, outside of the cluster. */
const runner = Effect.fnUntraced(function*(name: string) {
  const services = yield* TestStores.outside
  const address = RunnerAddress.make(name, 1)
  const locks = Context.get(services, RunnerStorage.RunnerStorage)
  yield* locks.register(Runner.Runner.make({ address, groups: ["default"], weight: 1 }), true)
  return { address, locks, messages: Context.get(services, MessageStorage.MessageStorage) }
})

describe("a reply", () => {
  it.effect("is refused if the runner has lost the lock of the shard, and counts if it comes from the new owner", () =>
    Effect.gen(function*() {
      yield* TestStores.three
      const [old, next] = [yield* runner("old"), yield* runner("next")]
      const letters = yield* Fixtures.make
      const message = letters.plain(Fixtures.address("User", "ann"))
      const { requestId } = message.envelope
      yield* old.locks.acquire(old.address, [shard])
      yield* old.messages.saveRequest(message)

      yield* Effect.sleep("36 seconds")
      assert.lengthOf(yield* next.locks.acquire(next.address, [shard]), 1)
      const error = yield* Effect.flip(old.messages.saveReply(letters.exit(requestId, 1)))
      assert.include(String(error.cause), "next:1 has the lock of the shard")
      yield* next.messages.saveReply(letters.exit(requestId, 2))
      const replies = yield* next.messages.repliesForUnfiltered([requestId])
      assert.deepInclude(replies[0], { exit: { _tag: "Success", value: 2 } })
      assert.lengthOf(replies, 1)
    }).pipe(Effect.provide([MemoryNetwork.layer(), RunningClock.layer])))

  it.effect("is refused if the request has another one", () =>
    Effect.gen(function*() {
      const messages = yield* MessageStorage.MessageStorage
      const letters = yield* Fixtures.make
      const message = letters.plain(Fixtures.address("User", "ann"))
      yield* messages.saveRequest(message)
      yield* messages.saveReply(letters.exit(message.envelope.requestId, 1))
      const error = yield* Effect.flip(messages.saveReply(letters.exit(message.envelope.requestId, 2)))
      assert.include(String(error.cause), "has another reply already")
    }).pipe(Effect.provide([TestStores.alone, RunningClock.layer])))
})

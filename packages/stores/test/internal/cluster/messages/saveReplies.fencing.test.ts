/** Fencing: a runner that has unknowingly lost a shard must not be able to reply to its requests. */
import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { MemoryNetwork } from "effect-raft"
import { MessageStorage, Runner, RunnerAddress, RunnerStorage, ShardId } from "effect/cluster"
import * as Fixtures from "../../../../../testing/src/internal/suites/messageStorage/fixtures.ts"
import * as TestStores from "../../../TestStores.ts"

const shard = ShardId.make("default", 1)

/** A runner in a separate remote client. */
const runner = Effect.fnUntraced(function*(name: string) {
  const services = yield* TestStores.remoteClient
  const address = RunnerAddress.make(name, 1)
  const locks = Context.get(services, RunnerStorage.RunnerStorage)
  yield* locks.register(Runner.Runner.make({ address, groups: ["default"], weight: 1 }), true)
  return { address, locks, messages: Context.get(services, MessageStorage.MessageStorage) }
})

describe("a reply", () => {
  it.effect("is rejected if the runner has lost the shard lock, and accepted from the new owner", () =>
    Effect.gen(function*() {
      yield* TestStores.three
      const [old, next] = [yield* runner("old"), yield* runner("next")]
      const fixtures = yield* Fixtures.make
      const message = fixtures.plain(Fixtures.address("User", "ann"))
      const { requestId } = message.envelope
      yield* old.locks.acquire(old.address, [shard])
      yield* old.messages.saveRequest(message)

      yield* Effect.sleep("36 seconds")
      assert.lengthOf(yield* next.locks.acquire(next.address, [shard]), 1)
      const error = yield* Effect.flip(old.messages.saveReply(fixtures.exit(requestId, 1)))
      assert.include(String(error.cause), "next:1 holds the shard lock")
      yield* next.messages.saveReply(fixtures.exit(requestId, 2))
      const replies = yield* next.messages.repliesForUnfiltered([requestId])
      assert.deepInclude(replies[0], { exit: { _tag: "Success", value: 2 } })
      assert.lengthOf(replies, 1)
    }).pipe(Effect.provide([MemoryNetwork.layer(), RunningClock.layer])))

  it.effect("is rejected if the request already has a different reply", () =>
    Effect.gen(function*() {
      const messages = yield* MessageStorage.MessageStorage
      const fixtures = yield* Fixtures.make
      const message = fixtures.plain(Fixtures.address("User", "ann"))
      yield* messages.saveRequest(message)
      yield* messages.saveReply(fixtures.exit(message.envelope.requestId, 1))
      const error = yield* Effect.flip(messages.saveReply(fixtures.exit(message.envelope.requestId, 2)))
      assert.include(String(error.cause), "already has a different reply")
    }).pipe(Effect.provide([TestStores.singleNode, RunningClock.layer])))
})

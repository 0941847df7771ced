/** More requests are pending for an entity than its mailbox holds. Effect leaves the rest in storage. */
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Clock, type Context, Effect, Layer, Option, Schema } from "effect"
import { MemoryNetwork } from "effect-raft"
import {
  ClusterSchema,
  Entity,
  type MessageStorage,
  RunnerAddress,
  RunnerHealth,
  Runners,
  type RunnerStorage,
  Sharding,
  ShardingConfig
} from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Claims } from "../../../../src/internal/cluster/messages/claims.ts"
import { incoming } from "../../../../src/internal/cluster/messages/unprocessedMessages.ts"
import * as TestStores from "../../../TestStores.ts"

const Mail = Entity.make("Mail", [Rpc.make("Send", { payload: { number: Schema.Int } })])
  .annotateRpcs(ClusterSchema.Persisted, true)

const count = 300

/** A runner that reads only a few messages at a time. */
const layer = (
  entities: Layer.Layer<never, never, Sharding.Sharding>,
  stores: Context.Context<MessageStorage.MessageStorage | RunnerStorage.RunnerStorage>
) =>
  entities.pipe(
    Layer.provideMerge(Sharding.layer),
    Layer.provide([Runners.layerNoop, RunnerHealth.layerNoop]),
    Layer.provide(Layer.succeedContext(stores)),
    Layer.provide(ShardingConfig.layer({
      runnerAddress: Option.some(RunnerAddress.make("r", 1)),
      entityMailboxCapacity: 20,
      unprocessedMessageBatchSize: 30
    }))
  )

for (const location of ["on a member", "on a remote client"] as const) {
  it.effect(`a runner ${location} continues reading immediately`, () =>
    Effect.gen(function*() {
      const [node = assert.fail()] = yield* TestStores.three
      const context = location === "on a member" ? node.services : yield* TestStores.remoteClient
      const sent: Array<number> = []
      const mails = Mail.toLayer({ Send: ({ payload }) => Effect.sync(() => void sent.push(payload.number)) })
      const sharding = yield* Layer.build(layer(mails, context))
      const send = yield* Effect.provideContext(Mail.client, sharding)
      yield* Effect.forEach(
        Array.from({ length: count }, (_, number) => number),
        (number) => send("ann").Send({ number }, { discard: true }),
        { concurrency: 50, discard: true }
      )
      const startedAt = yield* Clock.currentTimeMillis
      while (sent.length < count) yield* Effect.sleep(500)
      assert.isBelow((yield* Clock.currentTimeMillis) - startedAt, 10_000)
      assert.strictEqual(new Set(sent).size, count)
    }).pipe(Effect.scoped, Effect.provide([MemoryNetwork.layer(), RunningClock.layer])))
}

it.effect("a runner that returns messages does not reread them immediately", () =>
  Effect.gen(function*() {
    let wakes = 0
    const address = { shardId: { group: "g", id: 1 }, entityType: "Mail", entityId: "ann" }
    const text = JSON.stringify({ _tag: "Request", requestId: "1", address, tag: "Send", payload: {}, headers: {} })
    const options = {
      self: {},
      pagination: { unread: () => Effect.succeed({ letters: [{ text, last: null, place: 7 }], isTruncated: false }) },
      localReads: { markRead: () => {}, readAgain: Effect.sync(() => wakes++) },
      claims: new Claims()
    }
    const { resetAddresses, unprocessedMessages } = incoming(options as never)
    const read = Effect.map(unprocessedMessages(["g:1"], 0, { limit: 1 }), () => wakes)
    const returnMessages = resetAddresses([address as never])
    assert.deepStrictEqual([yield* read, yield* read], [1, 2])
    yield* returnMessages
    assert.deepStrictEqual([yield* read, yield* read], [2, 3])
  }))

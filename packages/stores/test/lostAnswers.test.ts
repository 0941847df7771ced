/** One request between the stores and the cluster fails or loses its answer, for each command. Nobody notices. */
import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { MemoryNetwork, MemoryStorage, RaftError, Replicated } from "effect-raft"
import { MessageStorage, Runner, RunnerAddress, RunnerStorage, ShardId } from "effect/cluster"
import * as Fixtures from "../../testing/src/internal/suites/messageStorage/fixtures.ts"
import * as Stores from "../src/index.ts"
import { commands } from "../src/internal/cluster/service/mailboxesApi.ts"
import { Mailboxes } from "../src/internal/cluster/service/mailboxesService.ts"

const unknown = new RaftError.Unknown({ position: undefined })
const faults = {
  "finds a busy node": () => Effect.fail(new RaftError.Busy({ retryAfter: 20 })),
  "finds no leader": () => Effect.fail(new RaftError.NotLeader({ leader: undefined })),
  "gets lost": () => Effect.fail(unknown),
  "loses its answer": (request: Effect.Effect<unknown, unknown>) => Effect.andThen(request, Effect.fail(unknown))
}

type Fault = { readonly tag: string; readonly how: keyof typeof faults }

/** The stores over a node whose command `tag` goes wrong once. */
const layer = ({ how, tag }: Fault, happened: Set<string>) => {
  const node = Replicated.node(Stores.services, { id: "n1", bootstrap: { members: [{ id: "n1", address: "n1" }] } })
  const withFault = Layer.effect(
    Mailboxes,
    Effect.gen(function*() {
      const mailboxes = yield* Mailboxes
      // A process that ran under the same address has died.
      yield* mailboxes.Register({ address: "ann:1 dead", text: "", isHealthy: true, millis: 1 })
      const call = Reflect.get(mailboxes, tag) as (payload: unknown) => Effect.Effect<unknown, unknown>
      const once = (payload: unknown) =>
        Effect.suspend(() => {
          if (happened.has(tag)) return call(payload)
          happened.add(tag)
          return faults[how](call(payload))
        })
      return Mailboxes.of({ ...mailboxes, [tag]: once })
    })
  )
  return Stores.layerStores().pipe(
    Layer.provide(withFault),
    Layer.provide(node),
    Layer.provide([Layer.fresh(MemoryStorage.layer), MemoryNetwork.layerTransport]),
    Layer.provide(Layer.fresh(MemoryNetwork.layer()))
  )
}

/** Uses every command, and returns what callers and runners have seen. */
const use = Effect.gen(function*() {
  const runners = yield* RunnerStorage.RunnerStorage
  const messages = yield* MessageStorage.MessageStorage
  const letters = yield* Fixtures.make
  const address = RunnerAddress.make("ann", 1)
  const [shard, other] = [ShardId.make("default", 1), ShardId.make("default", 2)]
  const user = Fixtures.address("User", "ann")
  const seen: Array<unknown> = []
  const look = Effect.fnUntraced(function*() {
    yield* messages.resetShards([shard])
    const found = yield* messages.unprocessedMessages([shard])
    seen.push(found.map(({ envelope }) => envelope._tag))
  })

  seen.push(yield* runners.register(Runner.Runner.make({ address, groups: ["default"], weight: 1 }), true))
  seen.push((yield* runners.acquire(address, [shard, other])).length)
  yield* runners.release(address, other)
  seen.push((yield* runners.refresh(address, [shard, other])).length)
  yield* runners.setRunnerHealth(address, false)
  seen.push((yield* runners.getRunners).map(([, isHealthy]) => isHealthy))

  const [plain, many, keyed] = [letters.plain(user), letters.many(user), letters.keyed(user, "key")]
  seen.push((yield* messages.saveRequest(plain))._tag)
  const together = [
    messages.saveRequest(many),
    messages.saveRequest(letters.plain(user)),
    messages.saveRequest(keyed)
  ]
  seen.push((yield* Effect.all(together, { concurrency: "unbounded" })).map(({ _tag }) => _tag))
  yield* messages.saveEnvelope(letters.interrupt(user, plain.envelope.requestId))
  yield* look()
  const chunk = letters.chunk(many.envelope.requestId, 0)
  yield* messages.saveReply(chunk)
  yield* messages.saveEnvelope(letters.ack(user, many.envelope.requestId, chunk.reply.id))
  yield* look()
  yield* messages.saveReply(letters.exit(plain.envelope.requestId, 1))
  yield* messages.clearReplies(plain.envelope.requestId)
  yield* look()
  yield* messages.saveReply(letters.exit(plain.envelope.requestId, 2))
  seen.push((yield* messages.repliesFor([plain])).length)
  yield* messages.deleteProcessed({ entityType: "User", completedBefore: Infinity, limit: 9 })
  yield* look()
  yield* messages.clearAddress(user)
  yield* look()
  yield* runners.unregister(address)
  seen.push((yield* runners.getRunners).length)
  return seen
})

describe("callers and runners see the same", () => {
  // Only members of earlier releases are asked for `ClearReplies`.
  for (const tag of Object.keys(commands).filter((tag) => tag !== "ClearReplies")) {
    it.effect(`although ${tag} gets lost, loses its answer, or finds no leader or a busy node`, () =>
      Effect.gen(function*() {
        const results = yield* Effect.forEach(
          ["none", "gets lost", "loses its answer", "finds no leader", "finds a busy node"] as const,
          (how) => {
            const happened = new Set<string>()
            const fault = how === "none" ? { tag: "Size", how: "gets lost" } as const : { tag, how }
            return Effect.map(Effect.provide(use, layer(fault, happened)), (seen) => {
              assert.deepStrictEqual([...happened], how === "none" ? [] : [tag])
              return seen
            })
          }
        )
        for (const each of results) assert.deepStrictEqual(each, results[0])
      }).pipe(Effect.provide(RunningClock.layer)))
  }
})

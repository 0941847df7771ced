/** A request is retried if its response is lost. The retry must not undo what other callers did in the meantime. */
import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Duration, Effect, Layer, Option, Schema } from "effect"
import { Unknown } from "effect-raft/RaftError"
import { MessageStorage, Runner, RunnerAddress, RunnerStorage, ShardId } from "effect/cluster"
import { PersistedQueue } from "effect/persistence"
import { inspect } from "node:util"
import * as Fixtures from "../../../../testing/src/internal/suites/messageStorage/fixtures.ts"
import * as Cluster from "../../../src/internal/cluster/layer.ts"
import { Mailboxes } from "../../../src/internal/cluster/service/mailboxesService.ts"
import * as PersistedQueues from "../../../src/internal/queue/persistedQueueStore.ts"
import { Queues } from "../../../src/internal/queue/queuesService.ts"
import * as TestStores from "../../TestStores.ts"

type Request = (...request: ReadonlyArray<never>) => Effect.Effect<unknown, unknown>

/** Drops the response to the first request of a kind, and runs `meanwhile` before the retry. */
const loseResponse = <Client extends object>(
  client: Client,
  tag: keyof Client & string,
  meanwhile: Effect.Effect<unknown, unknown>
): Client => {
  const request = client[tag] as Request
  let isLost = false
  const faulty: Request = (...payload) =>
    Effect.suspend(() => {
      if (isLost) return request(...payload)
      isLost = true
      return Effect.andThen(request(...payload), Effect.andThen(meanwhile, new Unknown({ position: undefined })))
    })
  return { ...client, [tag]: faulty }
}

const ann = Fixtures.address("User", "ann")

/** The `Mailboxes` service, this process's stores, and stores whose request `tag` loses its response. */
const start = Effect.gen(function*() {
  const context = yield* TestStores.singleNodeWithServices
  const mailboxes = Context.get(context, Mailboxes)
  const messages = Context.get(context, MessageStorage.MessageStorage)
  return {
    context,
    mailboxes,
    messages,
    fixtures: yield* Fixtures.make,
    waiting: Effect.andThen(
      messages.resetShards([ann.shardId]),
      Effect.map(messages.unprocessedMessages([ann.shardId]), (found) => found.map(({ envelope }) => envelope._tag))
    ),
    withLostResponse: (tag: keyof Mailboxes["Service"] & string, meanwhile: Effect.Effect<unknown, unknown>) =>
      Layer.build(
        Layer.provide(Cluster.layer({}, false), Layer.succeed(Mailboxes, loseResponse(mailboxes, tag, meanwhile)))
      )
  }
})

const inTime = Effect.provide(RunningClock.layer)

it.effect("a cleared entity keeps the messages sent to it afterwards", () =>
  Effect.gen(function*() {
    const { fixtures, messages, withLostResponse, waiting } = yield* start
    yield* messages.saveRequest(fixtures.plain(ann))
    const next = fixtures.plain(ann)
    const affected = yield* withLostResponse("ClearAddress", messages.saveRequest(next))
    yield* Context.get(affected, MessageStorage.MessageStorage).clearAddress(ann)
    assert.deepStrictEqual(yield* waiting, ["Request"])
    assert.lengthOf(yield* messages.unprocessedMessagesById([next.envelope.requestId]), 1)
  }).pipe(Effect.scoped, inTime))

const deletions = {
  "with its entity": (messages: MessageStorage.MessageStorage["Service"]) => messages.clearAddress(ann),
  "once it is done": (messages: MessageStorage.MessageStorage["Service"]) =>
    messages.deleteProcessed({ entityType: "User", completedBefore: Infinity, limit: 9 })
}

describe.each(Object.entries(deletions))("a request that is deleted %s", (_, remove) => {
  it.effect("is not recreated, and its caller is notified of the deletion", () =>
    Effect.gen(function*() {
      const { fixtures, mailboxes, messages, withLostResponse, waiting } = yield* start
      const message = fixtures.plain(ann)
      const runs = Effect.andThen(messages.saveReply(fixtures.exit(message.envelope.requestId)), remove(messages))
      const affected = Context.get(yield* withLostResponse("Save", runs), MessageStorage.MessageStorage)
      const saved = yield* affected.saveRequest(message)
      assert.deepStrictEqual(yield* waiting, [])
      const reply = saved._tag === "Duplicate" ? Option.getOrUndefined(saved.lastReceivedReply) : undefined
      assert.include(inspect(reply, { depth: 9 }), "has been deleted since")
      // Another caller's request may have the same ID.
      const id = String(message.envelope.requestId)
      const other = {
        shard: "default:1",
        type: "User",
        entity: "ann",
        tag: "Get",
        key: null,
        deliverAt: 0,
        limit: null
      }
      assert.isNull(yield* mailboxes.Save({ ...other, id, text: "{}" }))
    }).pipe(Effect.scoped, inTime))
})

it.effect("a deleted workflow does not run again because of a lost response", () =>
  Effect.gen(function*() {
    const { fixtures, mailboxes, withLostResponse, waiting } = yield* start
    const order = Fixtures.address("Workflow/Order", "ann")
    const message = fixtures.plain(order)
    const ended = fixtures.exit(message.envelope.requestId)
    // Registering the first runner enables the deduplication of deleted requests.
    yield* Context.get(yield* withLostResponse("Size", Effect.void), RunnerStorage.RunnerStorage)
      .register(Runner.Runner.make({ address: RunnerAddress.make("ann", 1), groups: ["default"], weight: 1 }), true)
    const storesOf = (client: Mailboxes["Service"]) =>
      Layer.build(
        Layer.provide(Cluster.layer({ workflowRetention: "1 second" }, false), Layer.succeed(Mailboxes, client))
      )
    const runner = Context.get(yield* storesOf(mailboxes), MessageStorage.MessageStorage)
    const runs = Effect.andThen(runner.saveReply(ended), Effect.sleep("5 seconds"))
    const affected = yield* storesOf(loseResponse(mailboxes, "Save", runs))
    yield* Context.get(affected, MessageStorage.MessageStorage).saveRequest(message)
    assert.deepStrictEqual(yield* waiting, [])
  }).pipe(Effect.scoped, inTime))

it.effect("the latest health update of a runner wins", () =>
  Effect.gen(function*() {
    const { context, withLostResponse } = yield* start
    const runners = Context.get(context, RunnerStorage.RunnerStorage)
    const address = RunnerAddress.make("ann", 1)
    const runner = Runner.Runner.make({ address, groups: ["default"], weight: 1 })
    const health = Effect.map(runners.getRunners, (found) => found.map(([, isHealthy]) => isHealthy))
    const registered = yield* withLostResponse("Register", runners.setRunnerHealth(address, false))
    yield* Context.get(registered, RunnerStorage.RunnerStorage).register(runner, true)
    assert.deepStrictEqual(yield* health, [false])
    const affected = yield* withLostResponse("SetHealth", runners.setRunnerHealth(address, false))
    yield* Context.get(affected, RunnerStorage.RunnerStorage).setRunnerHealth(address, true)
    assert.deepStrictEqual(yield* health, [false])
    yield* runners.setRunnerHealth(address, true)
    assert.deepStrictEqual(yield* health, [true])
  }).pipe(Effect.scoped, inTime))

it.effect("a request that runs again does not receive the reply or interrupt of its previous run", () =>
  Effect.gen(function*() {
    const { fixtures, messages, withLostResponse, waiting } = yield* start
    const message = fixtures.plain(ann)
    const { requestId } = message.envelope
    yield* messages.saveRequest(message)
    const replied = yield* withLostResponse("Reply", messages.clearReplies(requestId))
    const answered = Effect.andThen(messages.saveReply(fixtures.exit(requestId)), messages.clearReplies(requestId))
    const interrupted = yield* withLostResponse("Note", answered)
    yield* Context.get(replied, MessageStorage.MessageStorage).saveReply(fixtures.exit(requestId))
    assert.deepStrictEqual(yield* waiting, ["Request"])
    yield* Context.get(interrupted, MessageStorage.MessageStorage).saveEnvelope(fixtures.interrupt(ann, requestId))
    assert.deepStrictEqual(yield* waiting, ["Request"])
  }).pipe(Effect.scoped, inTime))

it.effect("a stream resumes after the latest acknowledgement", () =>
  Effect.gen(function*() {
    const { fixtures, messages, withLostResponse } = yield* start
    const message = fixtures.many(ann)
    const { requestId } = message.envelope
    yield* messages.saveRequest(message)
    const chunks = [fixtures.chunk(requestId, 0), fixtures.chunk(requestId, 1)]
    const [first, second] = chunks.map(({ reply }) => fixtures.ack(ann, requestId, reply.id))
    if (first === undefined || second === undefined) return assert.fail()
    yield* messages.saveReply(chunks[0] ?? assert.fail())
    const meanwhile = Effect.andThen(messages.saveReply(chunks[1] ?? assert.fail()), messages.saveEnvelope(second))
    const affected = yield* withLostResponse("Note", meanwhile)
    yield* Context.get(affected, MessageStorage.MessageStorage).saveEnvelope(first)
    const found = yield* messages.unprocessedMessages([ann.shardId])
    assert.deepStrictEqual(found.map(({ envelope }) => "id" in envelope && envelope.id), [false, second.envelope.id])
  }).pipe(Effect.scoped, inTime))

it.effect("an unresponsive runner that returns keeps the locks that it then acquires", () =>
  Effect.gen(function*() {
    const { mailboxes, withLostResponse } = yield* start
    const address = RunnerAddress.make("ann", 1)
    const text = JSON.stringify(Runner.Runner.make({ address, groups: ["default"], weight: 1 }))
    const [name, shards] = ["ann:1 other", ["default:1"]]
    const back = Effect.andThen(
      mailboxes.Register({ address: name, text, isHealthy: true, millis: 35_000 }),
      mailboxes.Acquire({ address: name, shards, millis: 35_000 })
    )
    yield* back
    yield* Effect.sleep("36 seconds")
    const affected = Context.get(yield* withLostResponse("Evict", back), RunnerStorage.RunnerStorage)
    yield* affected.register(Runner.Runner.make({ address, groups: ["default"], weight: 1 }), true)
    assert.deepStrictEqual(yield* affected.acquire(address, [ShardId.make("default", 1)]), [])
    assert.include((yield* mailboxes.Processes({ address: "ann:1" })).map((each) => each.name), name)
  }).pipe(Effect.scoped, inTime))

it.effect("an element offered with untilExecuted is executed once", () =>
  Effect.gen(function*() {
    const { context } = yield* start
    const queues = Context.get(context, Queues)
    const mails = PersistedQueue.make({ name: "mails", schema: Schema.String })
    const layerOf = (client: Queues["Service"]) =>
      PersistedQueue.layer.pipe(Layer.provide(PersistedQueues.layer({})), Layer.provide(Layer.succeed(Queues, client)))
    const sent: Array<string> = []
    const work = Effect.flatMap(mails, (mails) => mails.take((mail) => Effect.sync(() => sent.push(mail))))
    const affected = loseResponse(queues, "Offer", Effect.provide(work, layerOf(queues)))
    yield* Effect.flatMap(mails, (mails) => mails.offer("to Ada", { id: "ada", deduplicate: "untilExecuted" })).pipe(
      Effect.provide(layerOf(affected))
    )
    assert.isFalse(yield* queues.IsReady({ queue: "mails" }))
    yield* Effect.flatMap(mails, (mails) => mails.offer("to Ada", { id: "ada", deduplicate: "untilExecuted" })).pipe(
      Effect.provide(layerOf(queues))
    )
    assert.isTrue(yield* queues.IsReady({ queue: "mails" }))
    assert.deepStrictEqual(sent, ["to Ada"])
  }).pipe(Effect.scoped, inTime))

it.effect("an element that was executed and deleted is not offered again", () =>
  Effect.gen(function*() {
    const { context } = yield* start
    const queues = Context.get(context, Queues)
    const sent: Array<string> = []
    const layerOf = (client: Queues["Service"]) =>
      PersistedQueue.layer.pipe(
        Layer.provideMerge(PersistedQueues.layer({})),
        Layer.provide(Layer.succeed(Queues, client))
      )
    const mails = PersistedQueue.make({ name: "mails", schema: Schema.String })
    const offer = (mail: string, deduplicate: "untilRemoved" | "untilExecuted") =>
      Effect.flatMap(mails, (mails) => mails.offer(mail, { id: "ada", deduplicate }))
    const work = Effect.flatMap(mails, (mails) => mails.take((mail) => Effect.sync(() => sent.push(mail))))
    const forget = Effect.flatMap(
      PersistedQueue.PersistedQueueStore,
      ({ cleanup }) => cleanup({ timeToLive: Duration.zero, failedTimeToLive: undefined })
    )
    const forgotten = loseResponse(queues, "Offer", Effect.provide(Effect.andThen(work, forget), layerOf(queues)))
    yield* Effect.provide(offer("first", "untilRemoved"), layerOf(forgotten))
    assert.isFalse(yield* queues.IsReady({ queue: "mails" }))
    const next = Effect.andThen(work, Effect.andThen(offer("third", "untilExecuted"), work))
    const replaced = loseResponse(queues, "Offer", Effect.provide(next, layerOf(queues)))
    yield* Effect.provide(offer("second", "untilExecuted"), layerOf(replaced))
    assert.isFalse(yield* queues.IsReady({ queue: "mails" }))
    assert.deepStrictEqual(sent, ["first", "second", "third"])
  }).pipe(Effect.scoped, inTime))

/**
 * A request is repeated if its answer was lost. Meanwhile others have gone on, and the second one takes nothing of
 * theirs.
 */
import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Duration, Effect, Layer, Option, Schema } from "effect"
import { Unknown } from "effect-raft/RaftError"
import { MessageStorage, Runner, RunnerAddress, RunnerStorage, ShardId } from "effect/cluster"
import { PersistedQueue } from "effect/persistence"
import { inspect } from "node:util"
import * as Fixtures from "../../testing/src/internal/suites/messageStorage/fixtures.ts"
import * as Cluster from "../src/internal/cluster/layer.ts"
import { Mailboxes } from "../src/internal/cluster/service/mailboxesService.ts"
import * as PersistedQueues from "../src/internal/queue/persistedQueueStore.ts"
import { Queues } from "../src/internal/queue/queuesService.ts"
import * as TestStores from "./TestStores.ts"

type Request = (...request: ReadonlyArray<never>) => Effect.Effect<unknown, unknown>

/** Lets the first request of a kind lose its answer. Before it is repeated, `meanwhile` happens. */
const loseAnswer = <Client extends object>(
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

/** The mailboxes, the stores of this process, and those of one whose request `tag` loses its answer. */
const start = Effect.gen(function*() {
  const context = yield* TestStores.aloneWithServices
  const mailboxes = Context.get(context, Mailboxes)
  const messages = Context.get(context, MessageStorage.MessageStorage)
  return {
    context,
    mailboxes,
    messages,
    letters: yield* Fixtures.make,
    waiting: Effect.andThen(
      messages.resetShards([ann.shardId]),
      Effect.map(messages.unprocessedMessages([ann.shardId]), (found) => found.map(({ envelope }) => envelope._tag))
    ),
    unlucky: (tag: keyof Mailboxes["Service"] & string, meanwhile: Effect.Effect<unknown, unknown>) =>
      Layer.build(
        Layer.provide(Cluster.layer({}, false), Layer.succeed(Mailboxes, loseAnswer(mailboxes, tag, meanwhile)))
      )
  }
})

const inTime = Effect.provide(RunningClock.layer)

it.effect("an entity that is cleared keeps what is sent to it after that", () =>
  Effect.gen(function*() {
    const { letters, messages, unlucky, waiting } = yield* start
    yield* messages.saveRequest(letters.plain(ann))
    const next = letters.plain(ann)
    const harmed = yield* unlucky("ClearAddress", messages.saveRequest(next))
    yield* Context.get(harmed, MessageStorage.MessageStorage).clearAddress(ann)
    assert.deepStrictEqual(yield* waiting, ["Request"])
    assert.lengthOf(yield* messages.unprocessedMessagesById([next.envelope.requestId]), 1)
  }).pipe(Effect.scoped, inTime))

const deletions = {
  "with its entity": (messages: MessageStorage.MessageStorage["Service"]) => messages.clearAddress(ann),
  "once it is done": (messages: MessageStorage.MessageStorage["Service"]) =>
    messages.deleteProcessed({ entityType: "User", completedBefore: Infinity, limit: 9 })
}

describe.each(Object.entries(deletions))("a request that is deleted %s", (_, remove) => {
  it.effect("does not come back, and its caller hears that it is gone", () =>
    Effect.gen(function*() {
      const { letters, mailboxes, messages, unlucky, waiting } = yield* start
      const message = letters.plain(ann)
      const runs = Effect.andThen(messages.saveReply(letters.exit(message.envelope.requestId)), remove(messages))
      const harmed = Context.get(yield* unlucky("Save", runs), MessageStorage.MessageStorage)
      const saved = yield* harmed.saveRequest(message)
      assert.deepStrictEqual(yield* waiting, [])
      const reply = saved._tag === "Duplicate" ? Option.getOrUndefined(saved.lastReceivedReply) : undefined
      assert.include(inspect(reply, { depth: 9 }), "has been deleted since")
      // A request of another caller may have the same id.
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

it.effect("a workflow that was forgotten does not run again because an answer was lost", () =>
  Effect.gen(function*() {
    const { letters, mailboxes, unlucky, waiting } = yield* start
    const order = Fixtures.address("Workflow/Order", "ann")
    const message = letters.plain(order)
    const ended = letters.exit(message.envelope.requestId)
    // The first runner of the cluster lets it remember what was deleted.
    yield* Context.get(yield* unlucky("Size", Effect.void), RunnerStorage.RunnerStorage)
      .register(Runner.Runner.make({ address: RunnerAddress.make("ann", 1), groups: ["default"], weight: 1 }), true)
    const storesOf = (client: Mailboxes["Service"]) =>
      Layer.build(
        Layer.provide(Cluster.layer({ workflowRetention: "1 second" }, false), Layer.succeed(Mailboxes, client))
      )
    const runner = Context.get(yield* storesOf(mailboxes), MessageStorage.MessageStorage)
    const runs = Effect.andThen(runner.saveReply(ended), Effect.sleep("5 seconds"))
    const harmed = yield* storesOf(loseAnswer(mailboxes, "Save", runs))
    yield* Context.get(harmed, MessageStorage.MessageStorage).saveRequest(message)
    assert.deepStrictEqual(yield* waiting, [])
  }).pipe(Effect.scoped, inTime))

it.effect("the newest word on the health of a runner counts", () =>
  Effect.gen(function*() {
    const { context, unlucky } = yield* start
    const runners = Context.get(context, RunnerStorage.RunnerStorage)
    const address = RunnerAddress.make("ann", 1)
    const runner = Runner.Runner.make({ address, groups: ["default"], weight: 1 })
    const health = Effect.map(runners.getRunners, (found) => found.map(([, isHealthy]) => isHealthy))
    const registered = yield* unlucky("Register", runners.setRunnerHealth(address, false))
    yield* Context.get(registered, RunnerStorage.RunnerStorage).register(runner, true)
    assert.deepStrictEqual(yield* health, [false])
    const harmed = yield* unlucky("SetHealth", runners.setRunnerHealth(address, false))
    yield* Context.get(harmed, RunnerStorage.RunnerStorage).setRunnerHealth(address, true)
    assert.deepStrictEqual(yield* health, [false])
    yield* runners.setRunnerHealth(address, true)
    assert.deepStrictEqual(yield* health, [true])
  }).pipe(Effect.scoped, inTime))

it.effect("a request that runs again does not get the reply and the interrupt of its last run", () =>
  Effect.gen(function*() {
    const { letters, messages, unlucky, waiting } = yield* start
    const message = letters.plain(ann)
    const { requestId } = message.envelope
    yield* messages.saveRequest(message)
    const replied = yield* unlucky("Reply", messages.clearReplies(requestId))
    const answered = Effect.andThen(messages.saveReply(letters.exit(requestId)), messages.clearReplies(requestId))
    const interrupted = yield* unlucky("Note", answered)
    yield* Context.get(replied, MessageStorage.MessageStorage).saveReply(letters.exit(requestId))
    assert.deepStrictEqual(yield* waiting, ["Request"])
    yield* Context.get(interrupted, MessageStorage.MessageStorage).saveEnvelope(letters.interrupt(ann, requestId))
    assert.deepStrictEqual(yield* waiting, ["Request"])
  }).pipe(Effect.scoped, inTime))

it.effect("a stream goes on behind the newest acknowledgement", () =>
  Effect.gen(function*() {
    const { letters, messages, unlucky } = yield* start
    const message = letters.many(ann)
    const { requestId } = message.envelope
    yield* messages.saveRequest(message)
    const chunks = [letters.chunk(requestId, 0), letters.chunk(requestId, 1)]
    const [first, second] = chunks.map(({ reply }) => letters.ack(ann, requestId, reply.id))
    if (first === undefined || second === undefined) return assert.fail()
    yield* messages.saveReply(chunks[0] ?? assert.fail())
    const meanwhile = Effect.andThen(messages.saveReply(chunks[1] ?? assert.fail()), messages.saveEnvelope(second))
    const harmed = yield* unlucky("Note", meanwhile)
    yield* Context.get(harmed, MessageStorage.MessageStorage).saveEnvelope(first)
    const found = yield* messages.unprocessedMessages([ann.shardId])
    assert.deepStrictEqual(found.map(({ envelope }) => "id" in envelope && envelope.id), [false, second.envelope.id])
  }).pipe(Effect.scoped, inTime))

it.effect("a runner that was silent keeps what it takes when it is back", () =>
  Effect.gen(function*() {
    const { mailboxes, unlucky } = yield* start
    const address = RunnerAddress.make("ann", 1)
    const text = JSON.stringify(Runner.Runner.make({ address, groups: ["default"], weight: 1 }))
    const [name, shards] = ["ann:1 other", ["default:1"]]
    const back = Effect.andThen(
      mailboxes.Register({ address: name, text, isHealthy: true, millis: 35_000 }),
      mailboxes.Acquire({ address: name, shards, millis: 35_000 })
    )
    yield* back
    yield* Effect.sleep("20 seconds")
    const harmed = Context.get(yield* unlucky("Evict", back), RunnerStorage.RunnerStorage)
    yield* harmed.register(Runner.Runner.make({ address, groups: ["default"], weight: 1 }), true)
    assert.deepStrictEqual(yield* harmed.acquire(address, [ShardId.make("default", 1)]), [])
    assert.include((yield* mailboxes.Processes({ address: "ann:1" })).map((each) => each.name), name)
  }).pipe(Effect.scoped, inTime))

it.effect("an element that is offered until it is executed is executed once", () =>
  Effect.gen(function*() {
    const { context } = yield* start
    const queues = Context.get(context, Queues)
    const mails = PersistedQueue.make({ name: "mails", schema: Schema.String })
    const layerOf = (client: Queues["Service"]) =>
      PersistedQueue.layer.pipe(Layer.provide(PersistedQueues.layer({})), Layer.provide(Layer.succeed(Queues, client)))
    const sent: Array<string> = []
    const work = Effect.flatMap(mails, (mails) => mails.take((mail) => Effect.sync(() => sent.push(mail))))
    const harmed = loseAnswer(queues, "Offer", Effect.provide(work, layerOf(queues)))
    yield* Effect.flatMap(mails, (mails) => mails.offer("to Ada", { id: "ada", deduplicate: "untilExecuted" })).pipe(
      Effect.provide(layerOf(harmed))
    )
    assert.isFalse(yield* queues.IsReady({ queue: "mails" }))
    yield* Effect.flatMap(mails, (mails) => mails.offer("to Ada", { id: "ada", deduplicate: "untilExecuted" })).pipe(
      Effect.provide(layerOf(queues))
    )
    assert.isTrue(yield* queues.IsReady({ queue: "mails" }))
    assert.deepStrictEqual(sent, ["to Ada"])
  }).pipe(Effect.scoped, inTime))

it.effect("an element that was executed and forgotten is not offered again", () =>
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
    const forgotten = loseAnswer(queues, "Offer", Effect.provide(Effect.andThen(work, forget), layerOf(queues)))
    yield* Effect.provide(offer("first", "untilRemoved"), layerOf(forgotten))
    assert.isFalse(yield* queues.IsReady({ queue: "mails" }))
    const next = Effect.andThen(work, Effect.andThen(offer("third", "untilExecuted"), work))
    const replaced = loseAnswer(queues, "Offer", Effect.provide(next, layerOf(queues)))
    yield* Effect.provide(offer("second", "untilExecuted"), layerOf(replaced))
    assert.isFalse(yield* queues.IsReady({ queue: "mails" }))
    assert.deepStrictEqual(sent, ["first", "second", "third"])
  }).pipe(Effect.scoped, inTime))

/** What an outage leaves behind. Ten times as many messages cost ten times as much, and not a hundred times. */
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Schema } from "effect"
import { MessageStorage, ShardId } from "effect/cluster"
import * as Cluster from "../src/internal/cluster/layer.ts"
import { file } from "../src/internal/cluster/service/indexes.ts"
import { IndexSet, schema } from "../src/internal/cluster/service/indexSet.ts"
import { type Payload, queries } from "../src/internal/cluster/service/mailboxesApi.ts"
import { Mailboxes } from "../src/internal/cluster/service/mailboxesService.ts"
import { initial, type Request } from "../src/internal/cluster/service/mailboxesState.ts"
import * as ReadHandlers from "../src/internal/cluster/service/readHandlers.ts"

const address = { shardId: { group: "g", id: 1 }, entityType: "Mail", entityId: "ann" }
const common = { type: "Mail", entity: "ann", tag: "Send", shard: "g:1", key: null, deliverAt: 0 }
const rest: Omit<Request, "text" | "place"> = { ...common, replies: [], notes: [], keepUntil: null }

/** A cluster in which so many requests wait, and how many characters go there and back. */
const clusterWith = (count: number, length: number) => {
  let state = initial
  const cost = { characters: 0, longestQuestion: 0 }
  for (let place = 0; place < count; place++) {
    const requestId = String(1_000_000 + place)
    const text = JSON.stringify({
      _tag: "Request",
      requestId,
      address,
      tag: "Send",
      payload: "x".repeat(length),
      headers: {}
    })
    state = file(state, requestId, { ...rest, text, place: 3 * place })
  }
  const query = <T extends "Unread" | "Letters" | "Requests">(
    tag: T,
    answer: (state: typeof initial, payload: Payload<T>) => unknown
  ) => {
    const codec: Schema.Codec<Payload<T>, unknown> = Schema.toCodecJson(queries[tag].payload as never)
    return (payload: Payload<T>) =>
      Effect.sync(() => {
        const text = JSON.stringify(Schema.encodeSync(codec)(payload))
        const found = answer(state, Schema.decodeUnknownSync(codec)(JSON.parse(text)))
        cost.longestQuestion = Math.max(cost.longestQuestion, text.length)
        cost.characters += text.length + JSON.stringify(found).length
        return found
      })
  }
  const client = {
    Unread: query("Unread", ReadHandlers.unread),
    Letters: query("Letters", ReadHandlers.letters),
    Requests: query("Requests", ReadHandlers.requests),
    Runners: () => Effect.never
  }
  return { cost, layer: Layer.succeed(Mailboxes, client as never) }
}

/** Lets a runner without a disk read all messages, and returns what that takes. */
const read = Effect.fnUntraced(function*(count: number, limit: number | undefined, length: number) {
  const { cost, layer } = clusterWith(count, length)
  const built = yield* Layer.build(Layer.provide(Cluster.layer({}, true), layer))
  const storage = Context.get(built, MessageStorage.MessageStorage)
  const found = new Set<unknown>()
  while (true) {
    const part = yield* storage.unprocessedMessages([ShardId.make("g", 1)], { limit })
    if (part.length === 0) break
    for (const { envelope } of part) found.add(envelope.requestId)
  }
  assert.strictEqual(found.size, count)
  return cost
})

it("a set of places has those that were added and not deleted, also after a journey", () => {
  const all = Array.from({ length: 300 }, (_, each) => 5 * each + 2 ** 33)
  const places = IndexSet.of(all)
  for (const place of all.slice(0, 290)) places.delete(place)
  const codec = Schema.toCodecJson(schema)
  const back = Schema.decodeSync(codec)(Schema.encodeSync(codec)(places))
  for (const each of [places, back]) assert.deepStrictEqual(all.filter((place) => each.has(place)), all.slice(290))
  assert.isFalse(back.has(2 ** 33 + 1451))
  assert.isAtMost(back.toNumbers().length, 6)
})

it.effect("a runner reads many messages at the price of few", () =>
  Effect.gen(function*() {
    const [few, many] = [yield* read(500, 32, 10), yield* read(4000, 32, 10)]
    assert.isBelow(many.characters / 4000, 1.5 * few.characters / 500)
  }).pipe(Effect.scoped))

it.effect("a runner asks for long messages part by part", () =>
  Effect.gen(function*() {
    const { longestQuestion } = yield* read(3000, undefined, 2000)
    assert.isBelow(longestQuestion, 30_000)
  }).pipe(Effect.scoped))

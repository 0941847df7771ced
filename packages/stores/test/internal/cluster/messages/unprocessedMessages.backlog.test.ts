/** Draining the backlog after an outage. The cost must be linear in the number of messages, not quadratic. */
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Schema } from "effect"
import { MessageStorage, ShardId } from "effect/cluster"
import * as Cluster from "../../../../src/internal/cluster/layer.ts"
import { putRequest } from "../../../../src/internal/cluster/service/indexes.ts"
import { IndexSet, schema } from "../../../../src/internal/cluster/service/indexSet.ts"
import { type Payload, queries } from "../../../../src/internal/cluster/service/mailboxesApi.ts"
import { Mailboxes } from "../../../../src/internal/cluster/service/mailboxesService.ts"
import { initial, type Request } from "../../../../src/internal/cluster/service/mailboxesState.ts"
import * as ReadHandlers from "../../../../src/internal/cluster/service/readHandlers.ts"

const address = { shardId: { group: "g", id: 1 }, entityType: "Mail", entityId: "ann" }
const common = { type: "Mail", entity: "ann", tag: "Send", shard: "g:1", key: null, deliverAt: 0 }
const rest: Omit<Request, "text" | "place"> = { ...common, replies: [], notes: [], keepUntil: null }

/** A cluster with `count` pending requests, which measures the characters sent and received. */
const clusterWith = (count: number, length: number) => {
  let state = initial
  const cost = { characters: 0, longestQuery: 0 }
  for (let position = 0; position < count; position++) {
    const requestId = String(1_000_000 + position)
    const text = JSON.stringify({
      _tag: "Request",
      requestId,
      address,
      tag: "Send",
      payload: "x".repeat(length),
      headers: {}
    })
    state = putRequest(state, requestId, { ...rest, text, place: 3 * position })
  }
  const query = <T extends "Unread" | "Letters" | "Requests">(
    tag: T,
    response: (state: typeof initial, payload: Payload<T>) => unknown
  ) => {
    const codec: Schema.Codec<Payload<T>, unknown> = Schema.toCodecJson(queries[tag].payload as never)
    return (payload: Payload<T>) =>
      Effect.sync(() => {
        const text = JSON.stringify(Schema.encodeSync(codec)(payload))
        const found = response(state, Schema.decodeUnknownSync(codec)(JSON.parse(text)))
        cost.longestQuery = Math.max(cost.longestQuery, text.length)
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

/** Reads all messages with a remote runner, and returns the cost. */
const read = Effect.fnUntraced(function*(count: number, limit: number | undefined, length: number) {
  const { cost, layer } = clusterWith(count, length)
  const built = yield* Layer.build(Layer.provide(Cluster.layer({}, true), layer))
  const storage = Context.get(built, MessageStorage.MessageStorage)
  const found = new Set<unknown>()
  while (true) {
    const page = yield* storage.unprocessedMessages([ShardId.make("g", 1)], { limit })
    if (page.length === 0) break
    for (const { envelope } of page) found.add(envelope.requestId)
  }
  assert.strictEqual(found.size, count)
  return cost
})

it("an IndexSet contains the positions added and not deleted, also after a round trip", () => {
  const all = Array.from({ length: 300 }, (_, each) => 5 * each + 2 ** 33)
  const positions = IndexSet.of(all)
  for (const position of all.slice(0, 290)) positions.delete(position)
  const codec = Schema.toCodecJson(schema)
  const decoded = Schema.decodeSync(codec)(Schema.encodeSync(codec)(positions))
  for (const each of [positions, decoded]) {
    assert.deepStrictEqual(all.filter((position) => each.has(position)), all.slice(290))
  }
  assert.isFalse(decoded.has(2 ** 33 + 1451))
  assert.isAtMost(decoded.toNumbers().length, 6)
})

it.effect("a runner's cost per message does not grow with the backlog", () =>
  Effect.gen(function*() {
    const [few, many] = [yield* read(500, 32, 10), yield* read(4000, 32, 10)]
    assert.isBelow(many.characters / 4000, 1.5 * few.characters / 500)
  }).pipe(Effect.scoped))

it.effect("a runner fetches long messages in pages", () =>
  Effect.gen(function*() {
    const { longestQuery } = yield* read(3000, undefined, 2000)
    assert.isBelow(longestQuery, 30_000)
  }).pipe(Effect.scoped))

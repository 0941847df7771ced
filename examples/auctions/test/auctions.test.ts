/** Tests the HTTP API on an in-memory node, without sockets and in virtual time. */
import { RaftNode } from "@effect-raft/node"
import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, DateTime, Effect, Fiber, Layer, Schema, Stream } from "effect"
import { HttpClient, HttpClientResponse, HttpServer, HttpServerRequest } from "effect/http"
import { HttpApiTest } from "effect/http-api"
import { TestClock } from "effect/testing"
import * as AuctionsNode from "../src/AuctionsNode.ts"
import { Api } from "../src/http/Api.ts"
import { newKey } from "../src/http/Client.ts"
import { handlers } from "../src/http/Routes.ts"
import { Stopping } from "../src/http/Server.ts"
import { AccountId, ListingId, type NewListing, randomId } from "../src/Model.ts"
import { openingBalance } from "../src/service/Accounts.ts"
import { Auctions } from "../src/service/Auctions.ts"
import * as Webhook from "../src/Webhook.ts"

const today = DateTime.makeUnsafe("2027-01-01")
const nextWeek = DateTime.add(today, { weeks: 1 })

const app = handlers.pipe(
  Layer.provideMerge([AuctionsNode.layer, Stopping.layer, HttpServer.layerServices]),
  Layer.provide(RaftNode.layerTest),
  Layer.provide(Layer.effectDiscard(TestClock.setTime(DateTime.toEpochMillis(today))))
)

/** Opens three accounts, and lists Ann's lamp until next week. That makes four events. */
const setup = Effect.gen(function*() {
  const api = yield* HttpApiTest.groups(Api, ["auctions"])
  const open = (name: string) => Effect.map(api.openAccount({ headers: newKey(), payload: { name } }), ({ id }) => id)
  const [ann, bob, cay] = yield* Effect.all([open("Ann"), open("Bob"), open("Cay")])
  const list = (fields: Partial<typeof NewListing.Type> = {}) =>
    api.createListing({
      headers: newKey(),
      payload: { seller: ann, title: "Lamp", tags: ["home"], startingPrice: 100, closesAt: nextWeek, ...fields }
    })
  const lamp = yield* list()
  const bid = (bidder: AccountId, amount: number, { headers = newKey(), params = lamp } = {}) =>
    api.placeBid({ headers, params, payload: { bidder, amount } })
  const money = (id: AccountId) =>
    Effect.map(api.account({ params: { id } }), ({ available, held }) => ({ change: available - openingBalance, held }))
  return { api, ann, bob, cay, lamp, list, bid, money }
})

const errorOf = <A, E extends { readonly _tag: string }>(request: Effect.Effect<A, E>) =>
  Effect.map(Effect.flip(request), ({ _tag }) => _tag)

describe("listings", () => {
  it.effect("counts and pages a tag's listings, newest first", () =>
    Effect.gen(function*() {
      const { api, list } = yield* setup
      for (const title of ["Chair", "Desk"]) {
        yield* TestClock.adjust("1 hour")
        yield* list({ title, tags: ["home", "wood"] })
      }
      yield* list({ tags: [] })
      const first = yield* api.listings({ query: { tag: "home", limit: 2 } })
      assert.deepStrictEqual([first.items.map(({ title }) => title), first.total], [["Desk", "Chair"], 3])

      const cursor = first.next ?? assert.fail("there is no second page")
      const second = yield* api.listings({ query: { tag: "home", cursor } })
      assert.deepStrictEqual(second.items.map(({ createdAt }) => createdAt.epochMilliseconds), [
        today.epochMilliseconds
      ])
      assert.isNull(second.next)
      assert.strictEqual(yield* errorOf(api.listings({ query: { tag: "wood", cursor } })), "InvalidCursor")
      assert.strictEqual((yield* api.listings({ query: {} })).total, 4)
    }).pipe(Effect.provide(app)))

  it.effect("rejects a past closing date and an unknown seller", () =>
    Effect.gen(function*() {
      const { list } = yield* setup
      assert.strictEqual(yield* errorOf(list({ closesAt: today })), "ClosesInPast")
      assert.strictEqual(yield* errorOf(list({ seller: yield* randomId(AccountId) })), "NoAccount")
    }).pipe(Effect.provide(app)))
})

describe("bids", () => {
  it.effect("holds the highest bid, and refunds the previous one", () =>
    Effect.gen(function*() {
      const { api, bid, bob, cay, lamp, money } = yield* setup
      yield* Effect.all([bid(bob, 100), bid(cay, 200), bid(cay, openingBalance)])
      assert.deepStrictEqual(yield* money(bob), { change: 0, held: 0 })
      assert.deepStrictEqual(yield* money(cay), { change: -openingBalance, held: openingBalance })
      const { items, total } = yield* api.bids({ params: lamp, query: { limit: 2 } })
      assert.deepStrictEqual([items.map(({ amount }) => amount), total], [[openingBalance, 200], 3])
    }).pipe(Effect.provide(app)))

  it.effect("changes no table when it rejects a bid", () =>
    Effect.gen(function*() {
      const { ann, api, bid, bob, cay, lamp, money } = yield* setup
      yield* bid(bob, 200)
      const tables = Effect.all([money(bob), money(cay), api.listing({ params: lamp }), api.totals()])
      const before = yield* tables
      assert.strictEqual(yield* errorOf(bid(cay, openingBalance + 1)), "NotEnough")
      assert.strictEqual(yield* errorOf(bid(cay, 200)), "BidTooLow")
      assert.strictEqual(yield* errorOf(bid(ann, 300)), "OwnListing")
      assert.strictEqual(yield* errorOf(bid(yield* randomId(AccountId), 300)), "NoAccount")
      assert.strictEqual(yield* errorOf(bid(cay, 300, { params: { id: yield* randomId(ListingId) } })), "NoListing")
      assert.deepStrictEqual(yield* tables, before)
    }).pipe(Effect.provide(app)))
})

describe("closing", () => {
  it.effect("closes auctions on their date without a request, and pays the seller", () =>
    Effect.gen(function*() {
      const { ann, api, bid, bob, cay, list, money } = yield* setup
      const unwanted = yield* list()
      yield* TestClock.setTime(DateTime.toEpochMillis(nextWeek) - 1)
      yield* bid(bob, 1010)
      yield* TestClock.adjust("30 days")

      const closings = yield* Auctions.use((auctions) => auctions.EventsAfter({ id: 6 }))
      assert.deepStrictEqual(closings?.map(({ createdAt }) => DateTime.Equivalence(createdAt, nextWeek)), [true, true])
      assert.strictEqual((yield* api.listing({ params: unwanted })).status, "unsold")
      assert.deepStrictEqual(yield* money(ann), { change: 960, held: 0 })
      assert.deepStrictEqual(yield* money(bob), { change: -1010, held: 0 })
      assert.include(yield* api.totals(), { fees: 50, openListings: 0 })
      assert.strictEqual(yield* errorOf(bid(cay, 2000)), "AuctionClosed")
    }).pipe(Effect.provide(app)))
})

describe("idempotency keys", () => {
  it.effect("returns the first ID for a repeated request, even after the auction has closed", () =>
    Effect.gen(function*() {
      const { api, bid, bob, list } = yield* setup
      const request = bid(bob, 100, { params: yield* list({ closesAt: DateTime.add(today, { hours: 1 }) }) })
      const [first, second] = yield* Effect.all([request, request], { concurrency: 2 })
      yield* TestClock.adjust("23 hours")
      assert.deepStrictEqual([second, yield* request], [first, first])
      assert.include(yield* api.totals(), { bids: 1 })
    }).pipe(Effect.provide(app)))

  it.effect("rejects a key with another body or path for 24 hours", () =>
    Effect.gen(function*() {
      const { api, bid, bob, list } = yield* setup
      const headers = newKey()
      yield* bid(bob, 100, { headers })
      assert.strictEqual(yield* errorOf(bid(bob, 200, { headers })), "KeyReused")
      assert.strictEqual(yield* errorOf(bid(bob, 100, { headers, params: yield* list() })), "KeyReused")
      assert.strictEqual(yield* errorOf(api.openAccount({ headers, payload: { name: "Dan" } })), "KeyReused")
      yield* TestClock.adjust("24 hours")
      yield* bid(bob, 200, { headers })
      assert.include(yield* api.totals(), { bids: 2 })
    }).pipe(Effect.provide(app)))
})

describe("events", () => {
  it.effect("resumes a feed after its last event, and continues with new events", () =>
    Effect.gen(function*() {
      const { api, bid, bob } = yield* setup
      const earlier = yield* Stream.runCollect(Stream.take(yield* api.feed({ headers: {} }), 3))
      const feed = yield* api.feed({ headers: { "last-event-id": earlier[2]?.id ?? "" } })
      const reader = yield* feed.pipe(Stream.take(2), Stream.runCollect, Effect.forkChild)
      yield* TestClock.adjust("1 minute")
      yield* bid(bob, 100)
      const items = yield* Fiber.join(reader)
      assert.deepStrictEqual(items.map(({ data }) => [data.id, data.activity._tag]), [[4, "Listed"], [5, "BidPlaced"]])
    }).pipe(Effect.provide(app)))

  it.effect.each(["3-1", "900-1", "bad"])(
    "starts a feed again if its last event is unknown, as after a restore: %s",
    (key) =>
      Effect.gen(function*() {
        const { api } = yield* setup
        const items = yield* Stream.runCollect(Stream.take(yield* api.feed({ headers: { "last-event-id": key } }), 1))
        assert.deepStrictEqual(items.map(({ data }) => data.id), [1])
      }).pipe(Effect.provide(app))
  )

  it.effect("repeats a batch until the webhook accepts it", () =>
    Effect.gen(function*() {
      const { api } = yield* setup
      const batches: Array<Array<number>> = []
      const receiver = HttpClient.make((request) =>
        HttpServerRequest.schemaBodyJson(Schema.Array(Schema.Struct({ key: Schema.String }))).pipe(
          Effect.provideService(HttpServerRequest.HttpServerRequest, HttpServerRequest.fromClientRequest(request)),
          Effect.map((events) =>
            batches.push(events.map(({ key }) => Number(/^(\d+)-\d+$/.exec(key)?.[1]))) === 1 ? 500 : 200
          ),
          Effect.map((status) => HttpClientResponse.fromWeb(request, new Response(null, { status }))),
          Effect.orDie
        )
      )
      yield* Layer.build(Layer.provide(Webhook.layer, [
        Layer.succeed(HttpClient.HttpClient, receiver),
        ConfigProvider.layer(ConfigProvider.fromUnknown({ WEBHOOK_URL: "http://webhook.test" }))
      ]))
      yield* TestClock.adjust("1 second").pipe(
        Effect.andThen(api.totals()),
        Effect.repeat({ until: ({ undeliveredEvents }) => undeliveredEvents === 0 })
      )
      assert.deepStrictEqual(batches, [[1, 2, 3, 4], [1, 2, 3, 4]])
    }).pipe(Effect.scoped, Effect.provide(app)))
})

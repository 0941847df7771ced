/** Follows the README on three processes, and kills the leader and all nodes while auctions close. */
import { assert, it } from "@effect/vitest"
import { Array, DateTime, Effect, Number, Option, Schedule, Schema } from "effect"
import { FetchHttpClient, HttpClient, HttpClientResponse } from "effect/http"
import { eventually } from "../../../test/fixtures/eventually.ts"
import * as Client from "../src/http/Client.ts"
import { Activity, AuctionEvent } from "../src/Model.ts"
import { openingBalance } from "../src/service/Accounts.ts"
import * as Readme from "./Readme.ts"

type Api = Effect.Success<ReturnType<typeof Client.make>>

const decodeBatch = Schema.decodeSync(Schema.fromJsonString(Schema.toCodecJson(Schema.Array(AuctionEvent))))

/**
 * Creates an auction with a bid that closes soon. A busy machine may need a longer auction to place the bid in time.
 */
const closingSoon = Effect.fn(function*(api: Api) {
  const { id: seller } = yield* api.openAccount({ headers: Client.newKey(), payload: { name: "Cay" } })
  const { id: bidder } = yield* api.openAccount({ headers: Client.newKey(), payload: { name: "Dan" } })
  let seconds = 0
  return yield* Effect.gen(function*() {
    const closesAt = DateTime.add(yield* DateTime.now, { seconds: ++seconds })
    const payload = { seller, title: "A vase", tags: [], startingPrice: 1, closesAt }
    const params = yield* api.createListing({ headers: Client.newKey(), payload })
    const bid = (amount: number) => api.placeBid({ headers: Client.newKey(), params, payload: { bidder, amount } })
    const winningBid = bid(1000)
    const reply = yield* winningBid
    // The margin covers the precision of the cluster's date.
    const isPast = DateTime.isPast(DateTime.add(closesAt, { milliseconds: 500 }))
    return {
      awaitDate: eventually("the closing date has passed", isPast, { every: 100 }),
      assertSold: Effect.gen(function*() {
        assert.strictEqual((yield* Effect.flip(bid(2000)))._tag, "AuctionClosed")
        assert.deepStrictEqual(yield* winningBid, reply)
        assert.include(yield* api.listing({ params }), { status: "sold", fee: 80 })
      })
    }
  }).pipe(Effect.retry({ while: ({ _tag }) => _tag === "AuctionClosed" || _tag === "ClosesInPast" }))
})

/** Returns what the webhook has printed. It must have no gap, and a repeated event must not differ. */
const activitiesIn = (output: string) => {
  const events: Array<AuctionEvent> = []
  for (const [, batch = ""] of output.matchAll(/^webhook: (.*\])$/gm)) {
    for (const event of decodeBatch(batch)) {
      if (event.id === events.length + 1) events.push(event)
      else assert.deepStrictEqual(event, events[event.id - 1])
    }
  }
  return events.map(({ activity }) => activity)
}

/** Compares the final state with the webhook's events. */
const audit = Effect.fn(function*(api: Api, activities: ReadonlyArray<Activity>) {
  const { AccountOpened, BidPlaced, Listed, Sold } = Activity.guards
  const totals = yield* api.totals()
  const accounts = yield* Effect.forEach(
    activities.filter(AccountOpened),
    ({ account: id }) => api.account({ params: { id } })
  )
  const money = Number.sumAll(accounts.map(({ available, held }) => available + held))
  assert.strictEqual(money + totals.fees, totals.accounts * openingBalance)
  assert.lengthOf(activities.filter(BidPlaced), totals.bids)

  const sales = activities.filter(Sold)
  assert.strictEqual(Number.sumAll(sales.map(({ fee }) => fee)), totals.fees)
  assert.deepStrictEqual(Array.dedupeAdjacent(sales.map(({ amount, fee }) => 100 * fee / amount)), [5, 8])
  for (const { listing: id } of activities.filter(Listed)) {
    const { closesAt, highestBid } = yield* api.listing({ params: { id } })
    if (Option.isSome(highestBid)) assert.isTrue(DateTime.isLessThan(highestBid.value.createdAt, closesAt))
  }
})

const decodeBidCount = HttpClientResponse.schemaBodyJson(Schema.Struct({ bidCount: Schema.Natural }))

/** Compares the field that the README adds with the bids, on each node. The typed client does not have that field. */
const auditBidCounts = Effect.fn(function*(urls: ReadonlyArray<string>, bids: ReadonlyArray<{ listing: string }>) {
  const client = HttpClient.retryTransient(yield* HttpClient.HttpClient, {
    schedule: Schedule.spaced(100),
    times: 1800
  })
  for (const [id, { length }] of Object.entries(Array.groupBy(bids, ({ listing }) => listing))) {
    for (const url of urls) {
      const { bidCount } = yield* Effect.flatMap(client.get(`${url}/listings/${id}`), decodeBidCount)
      assert.strictEqual(bidCount, length, `${url}/listings/${id}`)
    }
  }
})

/** The counts, times and examples of a report vary between runs. */
const outlineOf = (report: string) =>
  report.replaceAll(/\n? +/g, " ").replace(/\(\d+ cases?\) Example: .* becomes \d+/, "").split("\n\n").slice(0, 2)

const rehearseFee = Effect.fn(function*(readme: Effect.Success<typeof Readme.make>) {
  readme.applyDiff("feePercent: 8")
  const report = yield* readme.run("Do not deploy")
  assert.deepStrictEqual(outlineOf(report), outlineOf(readme.blockWith("Found 1 problem")))
  readme.applyDiff("+    dueVersion")
  yield* readme.run("Found no problems")
  yield* readme.type("git commit -m fee src")
})

const rehearseOnBackup =
  "npx effect-raft rehearse HEAD src/service/Auctions.ts --backup .data/before.backup # cannot be rolled back"

it.live.skipIf(!Readme.hasTools)(
  "conserves money, rejects late bids and delivers every event through deploys and crashes, and restores a backup",
  () =>
    Effect.gen(function*() {
      const readme = yield* Readme.make
      const url = (port: number) => `http://${readme.address(port)}`
      const api = yield* Client.make([url(8401), url(8402), url(8403)])
      const first = yield* readme.start("start.ts")
      const load = yield* readme.start("load.ts")
      yield* first.whileRunning(readme.run("key-1"))
      const [reply = "", repeated] = (yield* readme.run("key-4")).split("\n")
      assert.strictEqual(repeated, reply)
      const reordered = `post 8402/listings/$lamp/bids key-4 '{ "amount": 2000, "bidder": "'$bob'" }'`
      assert.strictEqual(yield* readme.type(reordered), `${reply}\n`)

      const totals = Effect.orDie(api.totals())
      yield* first.whileRunning(eventually("a listing is sold", totals, { until: ({ fees }) => fees > 0, every: 100 }))
      // The rehearsal reads the log of n1, which has the sale once n1 has answered a query.
      yield* readme.type("get 8401/totals")
      yield* rehearseFee(readme)
      yield* readme.run("restart n1")

      const { bids: bidsBeforeBackup } = yield* api.totals()
      yield* readme.run("effect-raft backup")
      const { bids: bidsAfterBackup } = yield* api.totals()
      readme.applyDiff("bidCount: 0")
      readme.applyDiff("Migration.rename")
      yield* readme.type(rehearseOnBackup)
      assert.include(yield* readme.run("8401/listings/$lamp"), reply)
      yield* readme.run("effect-raft state")

      yield* readme.type("kill -0 $(cat .data/*.pid)")
      const leader = (yield* readme.type("npx effect-raft status --json | jq -r .leader")).trim()
      const duringFailover = yield* closingSoon(api)
      yield* readme.type(`kill -9 $(cat .data/${leader}.pid)`)
      yield* duringFailover.awaitDate
      yield* duringFailover.assertSold

      const duringOutage = yield* closingSoon(api)
      yield* first.stop("SIGKILL")
      yield* duringOutage.awaitDate
      const second = yield* readme.start("start.ts")
      yield* second.whileRunning(duringOutage.assertSold)

      const printed = load.stdout()
      const hasPrinted = eventually("the load prints again", () => load.stdout() !== printed, { every: 100 })
      yield* second.whileRunning(load.whileRunning(hasPrinted))
      assert.isTrue(load.isRunning(), load.output())
      yield* load.stop("SIGINT")
      const stamps = Effect.orDie(api.listings({ query: { tag: "stamps" } }))
      yield* second.whileRunning(
        eventually("the load's listings have closed", stamps, { until: ({ total }) => total === 0, every: 100 })
      )
      const isDelivered = Effect.map(totals, ({ undeliveredEvents }) => undeliveredEvents === 0)
      yield* second.whileRunning(eventually("every event is delivered", isDelivered, { every: 100 }))
      const activities = activitiesIn(`${first.stdout()}\n${second.stdout()}`)
      yield* audit(api, activities)
      const accepted = load.stdout().match(/(?<=accepted bid )\S+/g) ?? assert.fail("the load placed no bid")
      assert.includeMembers<string>(activities.filter(Activity.guards.BidPlaced).map(({ bid }) => bid), accepted)
      const urls = [8401, 8402, 8403].map(url)
      yield* second.whileRunning(auditBidCounts(urls, activities.filter(Activity.guards.BidPlaced)))
      assert.strictEqual(yield* second.stop("SIGINT"), 0)

      yield* readme.run("effect-raft restore")
      const restored = yield* readme.start("RAFT_CLUSTER")
      assert.include(yield* restored.whileRunning(readme.run("8403/listings/$lamp")), reply)
      const { bids } = yield* api.totals()
      assert.isAtLeast(bids, bidsBeforeBackup)
      assert.isAtMost(bids, bidsAfterBackup)
      yield* auditBidCounts(urls, activities.filter(Activity.guards.BidPlaced).slice(0, bids))
    }).pipe(Effect.provide(FetchHttpClient.layer))
)

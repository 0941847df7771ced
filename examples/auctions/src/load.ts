/** Runs short auctions until it is stopped. It exits with an error if a request fails in spite of its retries. */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Console, DateTime, Effect } from "effect"
import { FetchHttpClient } from "effect/http"
import * as Client from "./http/Client.ts"

const program = Effect.gen(function*() {
  const api = yield* Client.make(["http://127.0.0.1:8401", "http://127.0.0.1:8402", "http://127.0.0.1:8403"])
  const open = (name: string) =>
    Effect.map(api.openAccount({ headers: Client.newKey(), payload: { name } }), ({ id }) => id)

  /** Two bidders outbid each other until the auction rejects a bid. */
  const auction = Effect.gen(function*() {
    const [seller, ...bidders] = yield* Effect.all([open("A seller"), open("A collector"), open("A dealer")])
    const closesAt = DateTime.add(yield* DateTime.now, { seconds: 2 })
    const payload = { seller, title: "A stamp", tags: ["stamps"], startingPrice: 100, closesAt }
    const params = yield* api.createListing({ headers: Client.newKey(), payload })
    let amount = 0
    while (true) {
      for (const bidder of bidders) {
        amount += 100
        const { id } = yield* api.placeBid({ headers: Client.newKey(), params, payload: { bidder, amount } })
        yield* Console.log(`accepted bid ${id}`)
        yield* Effect.sleep("100 millis")
      }
    }
  })

  return yield* auction.pipe(Effect.catchTag(["AuctionClosed", "ClosesInPast"], () => Effect.void), Effect.forever)
})

program.pipe(Effect.provide(FetchHttpClient.layer), NodeRuntime.runMain)

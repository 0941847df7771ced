/** Runs three processes of a version in which one listing makes `onDue` throw, and repairs it with the CLI. */
import { assert, it } from "@effect/vitest"
import { DateTime, Effect, Schedule } from "effect"
import { FetchHttpClient } from "effect/http"
import * as Client from "../src/http/Client.ts"
import * as Readme from "./Readme.ts"

const plantBug = ({ edit }: Effect.Success<typeof Readme.make>) => {
  const bug = `if (listing.title === "Bad") throw new Error("cannot close " + listing.id)`
  edit("src/service/Closing.ts", "const subject =", `${bug}\n$&`)
  const service = "src/service/Auctions.ts"
  edit(service, "{ AccountId,", "$& Listing,")
  edit(service, "commands: {", "$& Repair: Replicated.command({ payload: { id: ListingId } }),")
  const listings = `Table.modify(state.listings, id, (row) => new Listing({ ...row, title: "Good" }))`
  edit(service, "MarkDelivered:", `Repair: (state, { id }) => [{ ...state, listings: ${listings} }, undefined],\n$&`)
}

it.live.skipIf(!Readme.hasTools)(
  "raises an alarm for a bad row, and closes the waiting auctions once it is corrected",
  () =>
    Effect.gen(function*() {
      const readme = yield* Readme.make
      plantBug(readme)
      const cluster = yield* readme.start("start.ts")
      const api = yield* Client.make([`http://${readme.address(8401)}`])
      yield* cluster.whileRunning(readme.run("key-1"))
      const cli = (words: string) => readme.type(`npx effect-raft ${words} --nodes 127.0.0.1:7401`)
      const awaitAlarms = (text: string) =>
        cluster.whileRunning(
          Effect.repeat(cli("alarms"), { until: (output) => output.includes(text), schedule: Schedule.spaced(1000) })
        )

      const { id: seller } = yield* api.openAccount({ headers: Client.newKey(), payload: { name: "Cay" } })
      const list = Effect.fn(function*(title: string) {
        const closesAt = DateTime.add(yield* DateTime.now, { seconds: 1 })
        const payload = { seller, title, tags: [], startingPrice: 1, closesAt }
        return yield* api.createListing({ headers: Client.newKey(), payload })
      }, Effect.retry({ while: ({ _tag }) => _tag === "ClosesInPast" }))
      const [bad, params] = [yield* list("Bad"), yield* list("A vase")]

      const message = `the deadlines of example/Auctions are stuck: onDue threw: cannot close ${bad.id}`
      assert.include(yield* awaitAlarms("n1, n2, n3"), message)
      for (const command of ["status", "explain"]) assert.include(yield* cli(command), "example/Auctions are stuck")
      assert.strictEqual((yield* api.listing({ params })).status, "open")
      const lateBid = api.placeBid({ headers: Client.newKey(), params, payload: { bidder: seller, amount: 5 } })
      assert.strictEqual((yield* Effect.flip(lateBid))._tag, "AuctionClosed")

      const overdue = yield* cli("state example/Auctions listings --index byClosing --limit 1 --json")
      assert.deepStrictEqual([overdue.includes("\"Bad\""), overdue.includes("A vase")], [true, false])
      yield* cli(`call example/Auctions Repair '${JSON.stringify(bad)}' --write`)
      yield* awaitAlarms("No alarms")
      for (const each of [bad, params]) assert.strictEqual((yield* api.listing({ params: each })).status, "unsold")
    }).pipe(Effect.provide(FetchHttpClient.layer))
)

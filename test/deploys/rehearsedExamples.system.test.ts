/** Tests that a rehearsal of unchanged code finds no problem in the data of the examples. */
import { RaftNode, Rehearsal } from "@effect-raft/node"
import { assert, it } from "@effect/vitest"
import { DateTime, Effect, Layer, Logger } from "effect"
import { MemoryNetwork, Raft, RaftConfig, type Replicated } from "effect-raft"
import { AccountId, BidId, ListingId, randomId } from "../../examples/auctions/src/Model.ts"
import { Auctions } from "../../examples/auctions/src/service/Auctions.ts"
import { Counter } from "../../examples/counter/src/Counter.ts"
import { Jobs } from "../../examples/jobs/src/Jobs.ts"
import { Kv } from "../../examples/kv/src/Kv.ts"
import * as Maelstrom from "../../examples/maelstrom/src/Kv.ts"
import { Seats } from "../../examples/nemesis/src/Seats.ts"
import { eventually } from "../fixtures/eventually.ts"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"

const transport = Layer.provide(MemoryNetwork.layerTransport, MemoryNetwork.layer())

/** Rehearses before and after a snapshot, on the files that a kill would leave, and then after a shutdown. */
const passes = <Self, E>(layer: Replicated.NodeLayer<Self>, traffic: Effect.Effect<unknown, E, NoInfer<Self>>) =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const check = Effect.map(Rehearsal.run(layer, layer, { directory }), ({ compared, problems, rollback }) => {
      assert.deepStrictEqual([problems, rollback.isPossible], [[], true])
      assert.isNotEmpty(compared)
    })
    const node = Layer.provide(
      RaftNode.layer<[Self]>([layer], { directory, transport, exitOnFatal: false }),
      [RaftConfig.layer({ requestTimeout: 60_000 }), Logger.layer([])]
    )
    const round = Effect.andThen(traffic, check)
    yield* round.pipe(
      Effect.andThen(Raft.Raft.use((raft) => raft.snapshot)),
      Effect.andThen(round),
      Effect.provide(node)
    )
    yield* check
  })

const auction = Effect.gen(function*() {
  const auctions = yield* Auctions
  const keyed = <Id extends string>(id: Id) => ({ id, request: { key: id, fingerprint: "" } })
  const seller = yield* auctions.OpenAccount({ ...keyed(yield* randomId(AccountId)), account: { name: "Ann" } })
  const bidder = yield* auctions.OpenAccount({ ...keyed(yield* randomId(AccountId)), account: { name: "Bob" } })
  const closesAt = DateTime.add(yield* DateTime.now, { days: 1 })
  const listing = yield* auctions.CreateListing({
    ...keyed(yield* randomId(ListingId)),
    listing: { seller, title: "Lamp", tags: ["home"], startingPrice: 100, closesAt }
  })
  yield* auctions.PlaceBid({ ...keyed(yield* randomId(BidId)), listing, bid: { bidder, amount: 100 } })
  yield* Effect.flip(auctions.PlaceBid({ ...keyed(yield* randomId(BidId)), listing, bid: { bidder, amount: 50 } }))
  yield* auctions.MarkDelivered({ id: 1 })
})

const expiredClaim = Effect.gen(function*() {
  const [jobs, id] = [yield* Jobs, crypto.randomUUID()]
  yield* jobs.Enqueue({ id, work: "a report" })
  const claim = (yield* jobs.Claim({ millis: 1 })) ?? assert.fail("no job is waiting")
  yield* eventually("the claim has expired", Effect.orDie(jobs.Find({ id: claim.id })), {
    until: (job) => job?.state !== "claimed",
    every: 10
  })
})

it.live("auctions passes a rehearsal", () => passes(Auctions.layer, auction))

it.live("jobs passes a rehearsal", () => passes(Jobs.layer, expiredClaim))

it.live("counter passes a rehearsal", () => passes(Counter.layer, Counter.use((counter) => counter.Add({ amount: 2 }))))

it.live("kv passes a rehearsal", () =>
  passes(
    Kv.layer,
    Kv.use((kv) => Effect.andThen(kv.Put({ key: "a", value: "1" }), kv.Cas({ key: "a", expect: "1", value: "2" })))
  ))

it.live("maelstrom passes a rehearsal", () =>
  passes(Maelstrom.Kv.layer, Maelstrom.Kv.use((kv) => kv.Write({ key: "a", value: "1" }))))

it.live("nemesis passes a rehearsal", () =>
  passes(Seats.layer, Seats.use((seats) => seats.Book({ seat: 1, guest: "Ada" }))))

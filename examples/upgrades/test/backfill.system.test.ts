/** Listings get an expiry date, which a command fills in for the old rows. */
import { RaftNode } from "@effect-raft/node"
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { Migration, Raft, Replicated, Table } from "effect-raft"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"

const payload = { id: Schema.Int, title: Schema.String }
const OldListings = Table.schema(Schema.Int, Schema.Struct({ title: Schema.String }), { indexes: {} })

class Before extends Replicated.Service<Before>()("app/Shop", {
  state: OldListings,
  commands: { Add: Replicated.command({ payload }) },
  queries: {}
}) {
  static readonly layer = Before.toLayer(
    Table.empty(OldListings),
    { Add: (listings, { id, title }) => [Table.set(listings, id, { title }), undefined] },
    { time: "date" }
  )
}

const lifetime = 30 * 24 * 60 * 60 * 1000
const Listing = Schema.Struct({ title: Schema.String, expiresAt: Schema.NullOr(Schema.Finite) })
// The index holds only the rows that are left, so a batch does not scan the table.
const Listings = Table.schema(Schema.Int, Listing, {
  indexes: { unfilled: ({ expiresAt }) => expiresAt === null ? [0] : undefined }
})

class Shop extends Replicated.Service<Shop>()("app/Shop", {
  state: Listings,
  commands: { Add: Replicated.command({ payload, version: 2 }), Backfill: Replicated.command({ success: Schema.Int }) },
  queries: { Unfilled: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Shop.toLayer(Table.empty(Listings), {
    Add: (listings, { id, title }, _position, now) => [
      Table.set(listings, id, { title, expiresAt: now + lifetime }),
      undefined
    ],
    Backfill: (listings, _payload, _position, now) => {
      const { entries } = Table.page(listings, "unfilled", { limit: 100 })
      for (const [id, row] of entries) listings = Table.set(listings, id, { ...row, expiresAt: now + lifetime })
      return [listings, entries.length]
    },
    Unfilled: (listings) => Table.count(listings, "unfilled")
  }, {
    time: "date",
    // The step and the previous handler both store null.
    migrations: [Migration.set("expiresAt", Schema.Null, {}, () => null)],
    previous: { Add: (listings, { id, title }) => [Table.set(listings, id, { title, expiresAt: null }), undefined] }
  })
}

ReleaseTest.suite(Before.layer, Shop.layer, { requireSuccess: true })

it.live("the backfill reaches every old row, in batches", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const onDisk = Layer.merge(RaftNode.layerFiles, RaftNode.layerTcp({ listen: "127.0.0.1:0" })).pipe(
      Layer.provideMerge(RaftNode.layerSettings({ directory }))
    )

    yield* Effect.gen(function*() {
      const shop = yield* Before
      yield* Effect.all(Array.from({ length: 250 }, (_, id) => shop.Add({ id, title: "Lamp" })), { concurrency: 50 })
      yield* Raft.Raft.use((raft) => raft.snapshot)
    }).pipe(Effect.provide(Layer.provide(RaftNode.serve([Before.layer]), onDisk)))

    yield* Effect.gen(function*() {
      const shop = yield* Shop
      yield* shop.Add({ id: 250, title: "Desk" })
      assert.strictEqual(yield* shop.Unfilled(), 250)
      assert.deepStrictEqual(yield* Effect.replicateEffect(shop.Backfill(), 4), [100, 100, 50, 0])
      assert.strictEqual(yield* shop.Unfilled(), 0)
    }).pipe(Effect.provide(Layer.provide(RaftNode.serve([Shop.layer]), onDisk)))
  }))

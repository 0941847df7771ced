/** A row's `name` becomes `title` in the code, and stays `name` in the stored data. */
import { RaftNode } from "@effect-raft/node"
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { Raft, Replicated } from "effect-raft"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"

const OldListing = Schema.Struct({ name: Schema.String })
const Listing = Schema.Struct({ title: Schema.String }).pipe(Schema.encodeKeys({ title: "name" }))

class Before extends Replicated.Service<Before>()("app/Shop", {
  state: Schema.Array(OldListing),
  commands: { Add: Replicated.command({ payload: { listing: OldListing } }) },
  queries: { All: Replicated.query({ success: Schema.Array(OldListing) }) }
}) {
  static readonly layer = Before.toLayer([], {
    Add: (all, { listing }) => [[...all, listing], undefined],
    All: (all) => all
  })
}

class Shop extends Replicated.Service<Shop>()("app/Shop", {
  state: Schema.Array(Listing),
  commands: { Add: Replicated.command({ payload: { listing: Listing } }) },
  queries: { All: Replicated.query({ success: Schema.Array(Listing) }) }
}) {
  static readonly layer = Shop.toLayer([], {
    Add: (all, { listing }) => [[...all, listing], undefined],
    All: (all) => all
  })
}

ReleaseTest.suite(Before.layer, Shop.layer)

it.live("the rename can be rolled back after a snapshot", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const onDisk = Layer.merge(RaftNode.layerFiles, RaftNode.layerTcp({ listen: "127.0.0.1:0" })).pipe(
      Layer.provideMerge(RaftNode.layerSettings({ directory }))
    )
    const onOldNode = Effect.provide(Layer.provide(RaftNode.serve([Before.layer]), onDisk))
    const onNewNode = Effect.provide(Layer.provide(RaftNode.serve([Shop.layer]), onDisk))

    yield* onOldNode(Before.use((shop) => shop.Add({ listing: { name: "Lamp" } })))
    yield* onNewNode(Effect.gen(function*() {
      const shop = yield* Shop
      yield* shop.Add({ listing: { title: "Desk" } })
      assert.deepStrictEqual(yield* shop.All(), [{ title: "Lamp" }, { title: "Desk" }])
      yield* Raft.Raft.use((raft) => raft.snapshot)
    }))
    assert.deepStrictEqual(yield* onOldNode(Before.use((shop) => shop.All())), [{ name: "Lamp" }, { name: "Desk" }])
    assert.deepStrictEqual(yield* ReleaseTest.rollback(Before.layer, Shop.layer), { isPossible: true })
  }))

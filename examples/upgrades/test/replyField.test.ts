/** A reply's `name` becomes `title`, through a version that sends both names. */
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { Schema } from "effect"
import { Migration, Replicated } from "effect-raft"

const payload = { text: Schema.String }
const OldListing = Schema.Struct({ name: Schema.String })
const Listing = Schema.Struct({ title: Schema.String })
// `name` is optional, so that the clients of `Both` also work without it.
const Reply = Schema.Struct({ title: Schema.String, name: Schema.optionalKey(Schema.String) })

class Before extends Replicated.Service<Before>()("app/Shop", {
  state: OldListing,
  commands: { Edit: Replicated.command({ payload, success: OldListing }) },
  queries: { Get: Replicated.query({ success: OldListing }) }
}) {
  static readonly layer = Before.toLayer(
    { name: "" },
    { Edit: (_listing, { text }) => [{ name: text }, { name: text }], Get: (listing) => listing }
  )
}

const migrations = [Migration.rename("name", "title")]
const withBothNames = (title: string) => ({ title, name: title })

class Both extends Replicated.Service<Both>()("app/Shop", {
  state: Listing,
  commands: { Edit: Replicated.command({ payload, success: Reply }) },
  queries: { Get: Replicated.query({ success: Reply }) }
}) {
  static readonly layer = Both.toLayer(
    { title: "" },
    { Edit: (_listing, { text }) => [{ title: text }, withBothNames(text)], Get: ({ title }) => withBothNames(title) },
    { migrations }
  )
}

class Shop extends Replicated.Service<Shop>()("app/Shop", {
  state: Listing,
  commands: { Edit: Replicated.command({ payload, success: Reply, version: 2 }) },
  queries: { Get: Replicated.query({ success: Listing }) }
}) {
  static readonly layer = Shop.toLayer(
    { title: "" },
    { Edit: (_listing, { text }) => [{ title: text }, { title: text }], Get: (listing) => listing },
    { migrations, previous: { Edit: (_listing, { text }) => [{ title: text }, withBothNames(text)] } }
  )
}

ReleaseTest.suite(Before.layer, Both.layer)
ReleaseTest.suite(Both.layer, Shop.layer)

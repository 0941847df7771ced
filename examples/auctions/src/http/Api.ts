/** The definition of the HTTP API, from which both the server and its clients are derived. */
import { Schema } from "effect"
import { RaftError, Table } from "effect-raft"
import { HttpApi, HttpApiEndpoint, HttpApiGroup, HttpApiMiddleware, HttpApiSchema } from "effect/http-api"
import * as Errors from "../Errors.ts"
import * as Model from "../Model.ts"

export const KeyHeader = Schema.Struct({ "idempotency-key": Schema.String.check(Schema.isBetweenLength(1, 200)) })

const Created = <Id extends Schema.Top>(id: Id) => Schema.Struct({ id }).pipe(HttpApiSchema.status(201))

/** A server-sent event. A browser that reconnects sends the last `id` back, as `Last-Event-ID`. */
const FeedItem = Schema.Struct({
  id: Schema.String,
  event: Schema.Literal("message"),
  data: Schema.fromJsonString(Schema.toCodecJson(Model.AuctionEvent))
})

export class BadRequest
  extends Schema.TaggedError<BadRequest>()("BadRequest", { message: Schema.String }, { httpApiStatus: 400 })
{}

/** Names the field that fails its schema. By default, such a request gets an empty response. */
export class Validation extends HttpApiMiddleware.Service<Validation>()("auctions/Validation", { error: BadRequest }) {}

export class Api extends HttpApi.make("api").add(
  HttpApiGroup.make("auctions", { topLevel: true }).add(
    HttpApiEndpoint.post("openAccount", "/accounts", {
      headers: KeyHeader,
      payload: Model.NewAccount,
      success: Created(Model.AccountId),
      error: [...Errors.ofAccount, ...RaftError.all]
    }),
    HttpApiEndpoint.get("account", "/accounts/:id", {
      params: { id: Model.AccountId },
      success: Model.Account,
      error: [Errors.NoAccount, ...RaftError.all]
    }),
    HttpApiEndpoint.post("createListing", "/listings", {
      headers: KeyHeader,
      payload: Model.NewListing,
      success: Created(Model.ListingId),
      error: [...Errors.ofListing, ...RaftError.all]
    }),
    HttpApiEndpoint.get("listings", "/listings", {
      query: Model.ListingSearch,
      success: Model.Page(Model.Listing),
      error: [Table.InvalidCursor, ...RaftError.all]
    }),
    HttpApiEndpoint.get("listing", "/listings/:id", {
      params: { id: Model.ListingId },
      success: Model.Listing,
      error: [Errors.NoListing, ...RaftError.all]
    }),
    HttpApiEndpoint.post("placeBid", "/listings/:id/bids", {
      params: { id: Model.ListingId },
      headers: KeyHeader,
      payload: Model.NewBid,
      success: Created(Model.BidId),
      error: [...Errors.ofBid, ...RaftError.all]
    }),
    HttpApiEndpoint.get("bids", "/listings/:id/bids", {
      params: { id: Model.ListingId },
      query: Model.PageRequest,
      success: Model.Page(Model.Bid),
      error: [Errors.NoListing, Table.InvalidCursor, ...RaftError.all]
    }),
    HttpApiEndpoint.get("totals", "/totals", { success: Model.Totals, error: RaftError.all }),
    HttpApiEndpoint.get("feed", "/events", {
      headers: { "last-event-id": Schema.optionalKey(Schema.String) },
      success: HttpApiSchema.StreamSse({ events: FeedItem, keepAlive: "15 seconds" })
    })
  ).middleware(Validation)
) {}

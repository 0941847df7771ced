/** Places and lists bids. */
import { DateTime, Option, Result, Schema } from "effect"
import { Replicated, Table } from "effect-raft"
import * as Errors from "../Errors.ts"
import { Bid, BidId, defaultPageSize, Listing, ListingId, NewBid, Page, PageRequest, randomId } from "../Model.ts"
import * as Accounts from "./Accounts.ts"
import * as Events from "./Events.ts"
import * as Idempotency from "./Idempotency.ts"
import * as Listings from "./Listings.ts"
import type { State } from "./State.ts"

const PlaceBid = Schema.Struct({
  request: Idempotency.Request,
  id: BidId.pipe(Schema.withConstructorDefault(randomId(BidId))),
  listing: ListingId,
  bid: NewBid
})

const BidSearch = Schema.Struct({ ...PageRequest.fields, listing: ListingId })

export const commands = {
  PlaceBid: Replicated.command({ payload: PlaceBid, success: BidId, error: Schema.Union(Errors.ofBid) })
}

export const queries = {
  Bids: Replicated.query({
    payload: BidSearch,
    success: Page(Bid),
    error: Schema.Union([Errors.NoListing, Table.InvalidCursor])
  })
}

const check = ({ closesAt, highestBid, seller, startingPrice, status }: Listing, bid: Bid) =>
  Result.gen(function*() {
    // An overdue listing keeps the status "open" while it waits for its batch, or while `onDue` throws.
    const isOpen = status === "open" && DateTime.isLessThan(bid.createdAt, closesAt)
    if (!isOpen) return yield* Result.fail(new Errors.AuctionClosed())
    if (bid.bidder === seller) return yield* Result.fail(new Errors.OwnListing())
    const minimum = Option.isSome(highestBid) ? highestBid.value.amount + 1 : startingPrice
    if (bid.amount < minimum) return yield* Result.fail(new Errors.BidTooLow({ minimum }))
  })

/** Changes the accounts, the listing and the bids. If a step fails, the states of the earlier steps are discarded. */
export const place = (state: State, payload: typeof PlaceBid.Type, now: DateTime.Utc) =>
  Result.gen(function*() {
    const listing = yield* Listings.find(state, payload.listing)
    const bid = new Bid({ ...payload.bid, id: payload.id, listing: listing.id, createdAt: now })
    yield* check(listing, bid)

    // The refund comes first, so that bidders who raise their own bid need only the difference.
    const refunded = Option.isSome(listing.highestBid) ? Accounts.release(state, listing.highestBid.value) : state
    const held = yield* Accounts.hold(refunded, bid)
    const raised = Listings.save(held, new Listing({ ...listing, highestBid: Option.some(bid) }))
    return yield* Events.tryAppend(
      { ...raised, bids: Table.set(raised.bids, bid.id, bid) },
      { _tag: "BidPlaced", listing: listing.id, title: listing.title, bid: bid.id, amount: bid.amount },
      now
    )
  })

/** A page of a listing's bids, highest first. */
export const search = (state: State, { cursor, limit = defaultPageSize, listing }: typeof BidSearch.Type) =>
  Result.gen(function*() {
    yield* Listings.find(state, listing)
    const prefix = [listing] as const
    const { entries, next } = yield* Table.tryPage(state.bids, "byListing", {
      prefix,
      cursor,
      limit,
      isBackwards: true
    })
    return { items: entries.map(([, bid]) => bid), total: Table.count(state.bids, "byListing", { prefix }), next }
  })

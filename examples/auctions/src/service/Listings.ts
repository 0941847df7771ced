/** Creates, finds and searches listings. */
import { DateTime, Option, Result, Schema } from "effect"
import { Replicated, Table } from "effect-raft"
import * as Errors from "../Errors.ts"
import { defaultPageSize, Listing, ListingId, ListingSearch, NewListing, Page, randomId } from "../Model.ts"
import * as Accounts from "./Accounts.ts"
import * as Events from "./Events.ts"
import * as Idempotency from "./Idempotency.ts"
import type { State } from "./State.ts"

const CreateListing = Schema.Struct({
  request: Idempotency.Request,
  id: ListingId.pipe(Schema.withConstructorDefault(randomId(ListingId))),
  listing: NewListing
})

export const commands = {
  CreateListing: Replicated.command({
    payload: CreateListing,
    success: ListingId,
    error: Schema.Union(Errors.ofListing)
  })
}

export const queries = {
  Listing: Replicated.query({ payload: { id: ListingId }, success: Listing, error: Errors.NoListing }),
  Listings: Replicated.query({ payload: ListingSearch, success: Page(Listing), error: Table.InvalidCursor })
}

export const find = (state: State, id: ListingId) =>
  Result.fromOption(Table.get(state.listings, id), () => new Errors.NoListing({ id }))

export const save = (state: State, listing: Listing): State => ({
  ...state,
  listings: Table.set(state.listings, listing.id, listing)
})

export const create = (state: State, { id, listing }: typeof CreateListing.Type, now: DateTime.Utc) =>
  Result.gen(function*() {
    yield* Accounts.find(state, listing.seller)
    if (DateTime.isLessThanOrEqualTo(listing.closesAt, now)) return yield* Result.fail(new Errors.ClosesInPast())
    const row = new Listing({ ...listing, id, status: "open", highestBid: Option.none(), fee: 0, createdAt: now })
    return yield* Events.tryAppend(save(state, row), { _tag: "Listed", listing: id, title: row.title }, now)
  })

/** A page of the open listings, newest first. */
export const search = ({ listings }: State, { cursor, limit = defaultPageSize, tag }: typeof ListingSearch.Type) => {
  const options = { cursor, limit, isBackwards: true }
  const [page, total] = tag === undefined
    ? [Table.tryPage(listings, "byCreation", options), Table.count(listings, "byCreation")]
    : [
      Table.tryPage(listings, "byTag", { ...options, prefix: [tag] }),
      Table.count(listings, "byTag", { prefix: [tag] })
    ]
  return Result.map(page, ({ entries, next }) => ({ items: entries.map(([, listing]) => listing), total, next }))
}

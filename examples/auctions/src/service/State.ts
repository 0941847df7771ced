/** The tables. They form one state, so a command changes any number of them atomically. */
import { Schema } from "effect"
import { Table } from "effect-raft"
import { Account, AccountId, AuctionEvent, Bid, BidId, Cents, Listing, ListingId } from "../Model.ts"

const Accounts = Table.schema(AccountId, Account, { indexes: {} })

/** A listing leaves all three indexes when it closes. */
const Listings = Table.schema(ListingId, Listing, {
  indexes: {
    byClosing: ({ closesAt, status }) => status === "open" ? [closesAt] : undefined,
    byCreation: ({ createdAt, status }) => status === "open" ? [createdAt] : undefined,
    byTag: { keys: ({ createdAt, status, tags }) => status === "open" ? tags.map((tag) => [tag, createdAt]) : [] }
  }
})

const Bids = Table.schema(BidId, Bid, { indexes: { byListing: ({ amount, listing }) => [listing, amount] } })

const UsedKey = Schema.Struct({ fingerprint: Schema.String, createdId: Schema.String, expiresAt: Schema.DateTimeUtc })
const UsedKeys = Table.schema(Schema.String, UsedKey, { indexes: { byExpiry: ({ expiresAt }) => [expiresAt] } })

const Events = Table.schema(Schema.Natural, AuctionEvent, { indexes: {} })

export const State = Schema.Struct({
  accounts: Accounts,
  listings: Listings,
  bids: Bids,
  fees: Cents,
  usedKeys: UsedKeys,
  events: Events,
  lastEventId: Schema.Natural,
  /** The webhook has received all events up to this one. */
  deliveredEventId: Schema.Natural
})
export type State = typeof State.Type

export const initial: State = {
  accounts: Table.empty(Accounts),
  listings: Table.empty(Listings),
  bids: Table.empty(Bids),
  fees: 0,
  usedKeys: Table.empty(UsedKeys),
  events: Table.empty(Events),
  lastEventId: 0,
  deliveredEventId: 0
}

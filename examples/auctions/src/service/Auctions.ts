/** Joins the subjects into one replicated service. Separate services could not change their tables atomically. */
import { DateTime } from "effect"
import { Replicated, Table } from "effect-raft"
import { AccountId, BidId, ListingId, Totals } from "../Model.ts"
import * as Accounts from "./Accounts.ts"
import * as Bids from "./Bids.ts"
import * as Closing from "./Closing.ts"
import * as Events from "./Events.ts"
import * as Idempotency from "./Idempotency.ts"
import * as Listings from "./Listings.ts"
import { initial, State } from "./State.ts"

const due = (state: State) => Math.min(Closing.due(state), Idempotency.due(state))

const onDue = (terms: Closing.Terms) => (state: State, now: number) => {
  const date = DateTime.makeUnsafe(now)
  return Idempotency.expire(Closing.closeOverdue(state, date, terms), date)
}

export class Auctions extends Replicated.Service<Auctions>()("example/Auctions", {
  state: State,
  commands: { ...Accounts.commands, ...Listings.commands, ...Bids.commands, ...Events.commands },
  queries: {
    ...Accounts.queries,
    ...Listings.queries,
    ...Bids.queries,
    ...Events.queries,
    Totals: Replicated.query({ success: Totals })
  }
}) {
  static readonly layer = Auctions.toLayer(initial, {
    OpenAccount: Idempotency.once(AccountId, Accounts.open),
    CreateListing: Idempotency.once(ListingId, Listings.create),
    PlaceBid: Idempotency.once(BidId, Bids.place),
    MarkDelivered: (state, { id }) => [Events.markDelivered(state, id), undefined],

    Account: (state, { id }) => Accounts.find(state, id),
    Listing: (state, { id }) => Listings.find(state, id),
    Listings: Listings.search,
    Bids: Bids.search,
    EventsAfter: (state, { id }) => Events.after(state, id),
    Undelivered: (state) => Events.after(state, state.deliveredEventId),
    Totals: (state) => ({
      accounts: Table.size(state.accounts),
      openListings: Table.count(state.listings, "byClosing"),
      bids: Table.size(state.bids),
      fees: state.fees,
      undeliveredEvents: Events.backlog(state)
    })
  }, {
    time: "date",
    due,
    onDue: onDue({ feePercent: 5 })
  })
}

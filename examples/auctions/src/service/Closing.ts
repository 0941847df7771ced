/** Closes auctions on their date. */
import { type DateTime, Option } from "effect"
import { Table } from "effect-raft"
import { Listing } from "../Model.ts"
import * as Accounts from "./Accounts.ts"
import * as Events from "./Events.ts"
import * as Listings from "./Listings.ts"
import type { State } from "./State.ts"

export interface Terms {
  readonly feePercent: number
}

const close = (state: State, listing: Listing, now: DateTime.Utc, { feePercent }: Terms): State => {
  const subject = { listing: listing.id, title: listing.title }
  if (Option.isNone(listing.highestBid)) {
    const unsold = Listings.save(state, new Listing({ ...listing, status: "unsold" }))
    return Events.append(unsold, { _tag: "Unsold", ...subject }, now)
  }
  const bid = listing.highestBid.value
  const fee = Math.floor(bid.amount * feePercent / 100)
  const paid = Accounts.pay(state, bid, listing.seller, fee)
  const sold = Listings.save(paid, new Listing({ ...listing, status: "sold", fee }))
  return Events.append(sold, { _tag: "Sold", ...subject, amount: bid.amount, fee }, now)
}

export const due = (state: State) => Table.due(state.listings, "byClosing")

/** The limit keeps the node responsive if many auctions end together. The next call closes further ones. */
export const closeOverdue = (state: State, now: DateTime.Utc, terms: Terms): State =>
  Table.expired(state.listings, "byClosing", { now, limit: 500 })
    .reduce((state, [, listing]) => close(state, listing, now, terms), state)

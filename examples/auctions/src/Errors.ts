/** The reasons to reject a request. A command that fails with one of these changes nothing. */
import { Schema } from "effect"
import { AccountId, Cents, ListingId } from "./Model.ts"

const notFound = { httpApiStatus: 404 }
const conflict = { httpApiStatus: 409 }
const invalid = { httpApiStatus: 422 }

export class NoAccount extends Schema.TaggedError<NoAccount>()("NoAccount", { id: AccountId }, notFound) {}

export class NoListing extends Schema.TaggedError<NoListing>()("NoListing", { id: ListingId }, notFound) {}

export class ClosesInPast extends Schema.TaggedError<ClosesInPast>()("ClosesInPast", {}, invalid) {}

export class OwnListing extends Schema.TaggedError<OwnListing>()("OwnListing", {}, invalid) {}

export class AuctionClosed extends Schema.TaggedError<AuctionClosed>()("AuctionClosed", {}, conflict) {}

export class BidTooLow extends Schema.TaggedError<BidTooLow>()("BidTooLow", { minimum: Cents }, conflict) {}

export class NotEnough extends Schema.TaggedError<NotEnough>()("NotEnough", { available: Cents }, conflict) {}

/** The idempotency key belongs to a different request. */
export class KeyReused extends Schema.TaggedError<KeyReused>()("KeyReused", {}, invalid) {}

/** Too many events wait for the webhook. Retry later. */
export class BacklogFull extends Schema.TaggedError<BacklogFull>()("BacklogFull", {}, { httpApiStatus: 503 }) {}

export const ofAccount = [KeyReused, BacklogFull] as const
export const ofListing = [NoAccount, ClosesInPast, KeyReused, BacklogFull] as const
export const ofBid = [
  NoListing,
  NoAccount,
  AuctionClosed,
  OwnListing,
  BidTooLow,
  NotEnough,
  KeyReused,
  BacklogFull
] as const

/** Accounts, and every movement of money. Each movement subtracts as much as it adds. */
import { type DateTime, Result, Schema } from "effect"
import { Replicated, Table } from "effect-raft"
import * as Errors from "../Errors.ts"
import { Account, AccountId, type Bid, NewAccount, randomId } from "../Model.ts"
import * as Events from "./Events.ts"
import * as Idempotency from "./Idempotency.ts"
import type { State } from "./State.ts"

/** The play money of a new account, in cents. */
export const openingBalance = 1_000_000

const OpenAccount = Schema.Struct({
  request: Idempotency.Request,
  id: AccountId.pipe(Schema.withConstructorDefault(randomId(AccountId))),
  account: NewAccount
})

export const commands = {
  OpenAccount: Replicated.command({ payload: OpenAccount, success: AccountId, error: Schema.Union(Errors.ofAccount) })
}

export const queries = {
  Account: Replicated.query({ payload: { id: AccountId }, success: Account, error: Errors.NoAccount })
}

export const find = (state: State, id: AccountId) =>
  Result.fromOption(Table.get(state.accounts, id), () => new Errors.NoAccount({ id }))

export const open = (state: State, { account: { name }, id }: typeof OpenAccount.Type, now: DateTime.Utc) => {
  const account = new Account({ id, name, available: openingBalance, held: 0, createdAt: now })
  const accounts = Table.set(state.accounts, id, account)
  return Events.tryAppend({ ...state, accounts }, { _tag: "AccountOpened", account: id, name }, now)
}

const add = (state: State, id: AccountId, { available = 0, held = 0 }): State => ({
  ...state,
  accounts: Table.modify(
    state.accounts,
    id,
    (account) => new Account({ ...account, available: account.available + available, held: account.held + held })
  )
})

/** Reserves the money for a bid, so that the winner can always pay. */
export const hold = (state: State, { amount, bidder }: Bid) =>
  Result.gen(function*() {
    const { available } = yield* find(state, bidder)
    if (available < amount) return yield* Result.fail(new Errors.NotEnough({ available }))
    return add(state, bidder, { available: -amount, held: amount })
  })

export const release = (state: State, { amount, bidder }: Bid) =>
  add(state, bidder, { available: amount, held: -amount })

/** Divides the winning bid between the seller and the auction house. */
export const pay = (state: State, { amount, bidder }: Bid, seller: AccountId, fee: number): State => {
  const charged = add(state, bidder, { held: -amount })
  return { ...add(charged, seller, { available: amount - fee }), fees: state.fees + fee }
}

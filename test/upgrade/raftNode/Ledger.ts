/** A service with the mistakes that the seal ends. Tests load it with either version. */
import { Result, Schema } from "effect"
import { Replicated, Table } from "effect-raft"

const Account = Schema.Struct({ balance: Schema.mutableKey(Schema.Int.check(Schema.isGreaterThanOrEqualTo(0))) })
const Accounts = Table.schema(Schema.String, Account, { indexes: { byBalance: ({ balance }) => [balance] } })
const payload = { name: Schema.String, amount: Schema.Int }

export class Ledger extends Replicated.Service<Ledger>()("test/Ledger", {
  state: Accounts,
  commands: {
    Set: Replicated.command({ payload }),
    AddInPlace: Replicated.command({ payload, error: Schema.Literal("missing") })
  },
  queries: { Show: Replicated.query({ success: Schema.String }) }
}) {
  static readonly layer = Ledger.toLayer(Table.empty(Accounts), {
    Set: (all, { amount, name }) => [Table.set(all, name, { balance: amount }), undefined],
    AddInPlace: (all, { amount, name }) => {
      const found = Table.get(all, name)
      if (found._tag === "None") return Result.fail("missing" as const)
      found.value.balance += amount
      return [Table.set(all, name, found.value), undefined]
    },
    Show: (all) => Array.from(Table.range(all, "byBalance"), ([name, { balance }]) => `${name} ${balance}`).join()
  })
}

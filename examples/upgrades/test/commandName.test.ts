/** The command `Add` becomes `Deposit`, through a version that has both names. */
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { Schema } from "effect"
import { Replicated } from "effect-raft"

const cents = Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 100_000 }))
const command = Replicated.command({ payload: { cents }, success: Schema.Int })
const deposit = (total: number, { cents }: { cents: number }) => [total + cents, total + cents] as const
const shared = { state: Schema.Int, queries: {} }

class Before extends Replicated.Service<Before>()("app/Wallet", { ...shared, commands: { Add: command } }) {
  static readonly layer = Before.toLayer(0, { Add: deposit })
}

class Both
  extends Replicated.Service<Both>()("app/Wallet", { ...shared, commands: { Add: command, Deposit: command } })
{
  static readonly layer = Both.toLayer(0, { Add: deposit, Deposit: deposit })
}

class Wallet extends Replicated.Service<Wallet>()("app/Wallet", { ...shared, commands: { Deposit: command } }) {
  static readonly layer = Wallet.toLayer(0, { Deposit: deposit })
}

ReleaseTest.suite(Before.layer, Both.layer)
ReleaseTest.suite(Both.layer, Wallet.layer)

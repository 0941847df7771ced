/** Two commands get a new fee from one helper, without a copy of their handlers. */
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Replicated } from "effect-raft"

const payload = { cents: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 100_000 })) }

const oldFee = (cents: number) => Math.ceil(cents * 5 / 100)
const newFee = (cents: number) => Math.ceil(cents * 6 / 100)

const handlersWith = (fee: (cents: number) => number) => ({
  Sell: (earned: number, { cents }: { cents: number }) => [earned + fee(cents), undefined] as const,
  Rent: (earned: number, { cents }: { cents: number }) => [earned + 2 * fee(cents), undefined] as const
})

class Before extends Replicated.Service<Before>()("app/Fees", {
  state: Schema.Int,
  commands: { Sell: Replicated.command({ payload }), Rent: Replicated.command({ payload }) },
  queries: {}
}) {
  static readonly layer = Before.toLayer(0, handlersWith(oldFee))
}

class Fees extends Replicated.Service<Fees>()("app/Fees", {
  state: Schema.Int,
  commands: { Sell: Replicated.command({ payload, version: 2 }), Rent: Replicated.command({ payload, version: 2 }) },
  queries: {}
}) {
  static readonly layer = Fees.toLayer(0, handlersWith(newFee), { previous: handlersWith(oldFee) })
}

ReleaseTest.suite(Before.layer, Fees.layer, { requireSuccess: true })

it.effect("the same edit fails without new versions", () =>
  Effect.gen(function*() {
    const check = ReleaseTest.check(Before.layer, Before.toLayer(0, handlersWith(newFee)))
    const failure = yield* Effect.catchDefect(check, Effect.succeed)
    assert.match(String(failure), /(Sell|Rent).*version/s)
  }))

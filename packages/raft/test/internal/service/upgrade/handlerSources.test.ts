/** A table's indexes count as part of each handler's source. */
import { assert } from "@effect/vitest"
import { Effect, Result, Schema } from "effect"
import { Replicated, Table } from "effect-raft"
import { type Billing, definition, on, settle } from "../../../fixtures/EditedCluster.ts"

/** A release that ignores a charge which a unique index rejects. The handlers always have the same source. */
const releaseOf = (byCharge: (amount: number, key: number) => readonly [number], unique: ReadonlyArray<"byCharge">) => {
  const Charges = Table.schema(Schema.Int, Schema.Int, { indexes: { byCharge }, unique })
  const state = Schema.Struct({ books: Schema.Struct({ charges: Charges }) })
  const empty = { books: { charges: Table.empty(Charges) } }
  return Replicated.Service<Billing>()("app/Billing", { ...definition, state }).toLayer(
    empty,
    {
      Charge: ({ books: { charges } }, { amount }) => {
        const added = Table.trySet(charges, Table.size(charges), amount)
        return [{ books: { charges: Result.getOrElse(added, () => charges) } }, amount]
      },
      Total: ({ books }) => 100 * Table.size(books.charges)
    },
    { migrations: [Replicated.migrateFrom(Schema.Int, () => empty)] }
  )
}

const byAmount = (amount: number) => [amount] as const

for (
  const [edit, before] of [
    ["function", releaseOf((_, key) => [key], ["byCharge"])],
    ["uniqueness", releaseOf(byAmount, [])]
  ] as const
) {
  on({ nodes: 1 })(
    `an edit of an index's ${edit} raises an alarm if it meets a command without a receipt`,
    function*(n1) {
      yield* Effect.all([n1.snapshot, n1.deploy(before), settle, n1.charge, settle, n1.snapshot])
      assert.isEmpty(yield* n1.alarm)
      yield* Effect.all([n1.charge, n1.kill])
      n1.host.disk.scratch?.clear()
      yield* Effect.all([n1.start(releaseOf(byAmount, ["byCharge"])), settle])
      assert.match(yield* n1.alarm, /app\/Billing.Charge has changed/)
    }
  )
}

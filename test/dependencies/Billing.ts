/** A typed service whose handler computes another date from Effect 4.2.2. */
import { DateTime, Effect, Schema } from "effect"
import { Replicated } from "effect-raft"

/** The variable `STEPS` selects the rewritten handler, which the checkout of the deployed version lacks. */
const dueDateOf = (issued: DateTime.Utc) =>
  process.env["STEPS"] === undefined || import.meta.url.includes("/.releases/")
    ? DateTime.add(issued, { months: 1, days: 3 })
    : issued.pipe(DateTime.add({ days: 3 }), DateTime.add({ months: 1 }))

class Billing extends Replicated.Service<Billing>()("app/Billing", {
  state: Schema.Struct({ due: Schema.Array(Schema.DateTimeUtc) }),
  commands: { Issue: Replicated.command({ payload: { on: Schema.DateTimeUtc } }) },
  queries: { Due: Replicated.query({ success: Schema.Array(Schema.String) }) }
}) {}

export const layer = Billing.toLayer(
  { due: [] },
  {
    Issue: ({ due }, { on }) => [{ due: [...due, dueDateOf(on)] }, undefined],
    Due: ({ due }) => due.map(DateTime.formatIsoDate)
  }
)

export const actions = {
  issue: (date: string) => Effect.flatMap(Billing, (billing) => billing.Issue({ on: DateTime.makeUnsafe(date) })),
  due: () => Effect.flatMap(Billing, (billing) => billing.Due())
}

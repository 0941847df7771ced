/** A service as users write it: classes, dates, defaults, secrets and declared errors. */
import { RaftNode } from "@effect-raft/node"
import { DateTime, Effect, Redacted, Result, Schema } from "effect"
import { Replicated } from "effect-raft"

const Secret = Schema.Redacted(Schema.String)

class Taken extends Schema.TaggedError<Taken>()("Taken", { title: Schema.String, token: Secret }) {}

export const make = () => {
  let generated = 0

  class Draft extends Schema.Class<Draft>("Draft")({
    id: Schema.Int.pipe(Schema.withConstructorDefault(Effect.sync(() => ++generated))),
    title: Schema.String,
    token: Secret.pipe(Schema.withConstructorDefault(Effect.succeed(Redacted.make("hunter2")))),
    terms: Schema.optionalKey(Schema.Struct({ closesAt: Schema.DateTimeUtc }))
  }) {}

  class Lot extends Schema.Class<Lot>("Lot")({ draft: Draft, createdAt: Schema.DateTimeUtc }) {}

  class Shop extends Replicated.Service<Shop>()("app/Shop", {
    state: Schema.Array(Lot),
    commands: {
      List: Replicated.command({ payload: Draft, success: Lot, error: Taken }),
      Clear: Replicated.command({}),
      Throw: Replicated.command({})
    },
    queries: {
      Ids: Replicated.query({ success: Schema.Array(Schema.Int) }),
      All: Replicated.query({ success: Schema.Array(Lot) }),
      Quotes: Replicated.query({ payload: { count: Schema.Int }, success: Schema.String })
    }
  }) {}

  const layer = Shop.toLayer(
    [],
    {
      List: (lots, draft, _, now) => {
        const { title, token } = draft
        if (lots.some((lot) => lot.draft.title === title)) return Result.fail(new Taken({ title, token }))
        const lot = new Lot({ draft, createdAt: DateTime.makeUnsafe(now) })
        return Result.succeed([[...lots, lot], lot])
      },
      Clear: () => [[], undefined],
      Throw: () => {
        throw new Error("broken \u001b[2J\u202e")
      },
      Ids: (lots) => lots.map(({ draft }) => draft.id),
      All: (lots) => lots,
      Quotes: (_, { count }) => "\"".repeat(count)
    },
    { time: "date" }
  )

  return { node: RaftNode.layerSimulated([layer]), generated: () => generated }
}

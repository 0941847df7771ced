/** A service whose deadlines are dates. Its members need feature level 3, but its clients run on 0.6.0 and later. */
import { Clock, Effect, Record, Schedule, Schema } from "effect"
import { Replicated } from "effect-raft"

export class Offers extends Replicated.Service<Offers>()("shop/Offers", {
  state: Schema.Record(Schema.String, Schema.Finite),
  commands: {
    Open: Replicated.command({ payload: { key: Schema.String, until: Schema.Finite }, success: Schema.Finite })
  },
  queries: {
    Find: Replicated.query({
      payload: { key: Schema.String },
      success: Schema.Struct({ isOpen: Schema.Boolean, now: Schema.Finite })
    })
  }
}) {
  static readonly layer = Offers.toLayer(
    {},
    {
      Open: (offers, { key, until }, _, now) => [until > now ? { ...offers, [key]: until } : offers, now],
      Find: (offers, { key }, _, now) => ({ isOpen: key in offers, now })
    },
    {
      time: "date",
      due: (offers) => Math.min(...Object.values(offers)),
      onDue: (offers, now) => Record.filter(offers, (until) => until > now)
    }
  )
}

/** How far the cluster's date may be from this process's clock on a busy machine, in milliseconds. */
const tolerance = 10_000

/** Opens an offer, and waits until it has expired. Fails if a date is wrong, or the offer ends at another one. */
export const openUntilExpired = Effect.fnUntraced(function*(offers: Offers["Service"], key: string) {
  const sent = yield* Clock.currentTimeMillis
  const until = sent + 500
  const opened = yield* offers.Open({ key, until })
  if (opened < sent - tolerance || opened > (yield* Clock.currentTimeMillis) + tolerance) {
    return yield* Effect.fail(`the command was sent at ${sent}, but has the date ${opened}`)
  }
  return yield* offers.Find({ key }).pipe(
    Effect.filterOrFail(
      ({ isOpen, now }) => isOpen === now < until,
      (found) => `an offer until ${until} reads as ${JSON.stringify(found)}`
    ),
    Effect.repeat({ while: ({ isOpen }) => isOpen, schedule: Schedule.spaced(100) })
  )
})

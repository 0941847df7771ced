/** Publishes events to subscribers. Each subscriber is a group of the queue, so one that fails delays no other. */
import { Result, Schema } from "effect"
import { Outbox, Replicated } from "effect-raft"

const Url = Schema.String.check(Schema.isPattern(/^https?:\/\//))

const Deliveries = Outbox.schema(Schema.Struct({ url: Url, body: Schema.String }))

/** The queue is in every member's memory, so it needs a limit. */
const maxBacklog = 100_000

export class BacklogFull extends Schema.TaggedError<BacklogFull>()("BacklogFull", {}) {}

export class Webhooks extends Replicated.Service<Webhooks>()("example/Webhooks", {
  state: Schema.Struct({ urls: Schema.Array(Url), deliveries: Deliveries, delivered: Schema.Natural }),
  commands: {
    Subscribe: Replicated.command({ payload: { url: Url } }),
    Unsubscribe: Replicated.command({ payload: { url: Url } }),
    Publish: Replicated.command({ payload: { body: Schema.String }, error: BacklogFull })
  },
  queries: {
    Totals: Replicated.query({
      success: Schema.Struct({ pending: Schema.Natural, dead: Schema.Natural, delivered: Schema.Natural })
    })
  }
}) {
  static readonly layer = Webhooks.toLayer(
    { urls: [], deliveries: Outbox.empty(Deliveries), delivered: 0 },
    {
      Subscribe: (state, { url }) => [
        state.urls.includes(url) ? state : { ...state, urls: [...state.urls, url] },
        undefined
      ],
      Unsubscribe: (state, { url }) => {
        const urls = state.urls.filter((each) => each !== url)
        return [{ ...state, urls, deliveries: Outbox.cancelGroup(state.deliveries, url) }, undefined]
      },
      Publish: (state, { body }) => {
        const { dead, pending } = Outbox.counts(state.deliveries)
        if (pending + dead >= maxBacklog) return Result.fail(new BacklogFull())
        const deliveries = state.urls.reduce(
          (queue, url) => Outbox.add(queue, { url, body }, { group: url }),
          state.deliveries
        )
        return Result.succeed([{ ...state, deliveries }, undefined])
      },
      Totals: ({ delivered, deliveries }) => {
        const { dead, pending } = Outbox.counts(deliveries)
        return { pending, dead, delivered }
      }
    },
    {
      onOutcome: {
        deliveries: (state, { _tag }) => _tag === "Success" ? { ...state, delivered: state.delivered + 1 } : state
      }
    }
  )
}

/** A service that records the ID of each item of its outbox. */
import { Schema } from "effect"
import { Outbox, Replicated } from "effect-raft"

const Mails = Outbox.schema(Schema.String)
const Ids = Schema.Array(Schema.Int)

export class Mailbox extends Replicated.Service<Mailbox>()("test/Mailbox", {
  state: Schema.Struct({ mails: Mails, ids: Ids }),
  commands: { Add: Replicated.command({ success: Schema.Int }) },
  queries: { Ids: Replicated.query({ success: Ids }) }
}) {
  static readonly layer = Mailbox.toLayer(
    { mails: Outbox.empty(Mails), ids: [] },
    {
      Add: (state) => {
        const mails = Outbox.add(state.mails, "mail")
        return [{ mails, ids: [...state.ids, mails.lastId] }, mails.lastId]
      },
      Ids: ({ ids }) => ids
    }
  )
}

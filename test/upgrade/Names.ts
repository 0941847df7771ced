/** A service whose results show whether a command ran with normalization, which drops an undeclared field. */
import { Option, Schema } from "effect"
import { Replicated } from "effect-raft"

export class Names extends Replicated.Service<Names>()("test/Names", {
  state: Schema.Struct({ last: Schema.Option(Schema.Struct({ name: Schema.String })), seen: Schema.Array(Schema.Int) }),
  commands: { Put: Replicated.command({ payload: { name: Schema.String, age: Schema.Int } }) },
  queries: { Seen: Replicated.query({ success: Schema.Array(Schema.Int) }) }
}) {
  /** Each `Put` records how many fields the previous one has left in the state. */
  static readonly layer = Names.toLayer(
    { last: Option.none(), seen: [] },
    {
      Put: ({ last, seen }, person) => [
        { last: Option.some(person), seen: [...seen, Object.keys(Option.getOrElse(last, () => ({}))).length] },
        undefined
      ],
      Seen: ({ seen }) => seen
    }
  )
}

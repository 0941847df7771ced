/** A service whose state does not round-trip through a snapshot on 0f91b06. */
import { HashSet, Option, Schema } from "effect"
import { Replicated } from "effect-raft"

class Seat extends Schema.Class<Seat>("Seat")({ row: Schema.Int }) {}

export class Bookings extends Replicated.Service<Bookings>()("test/Bookings", {
  state: Schema.Struct({
    seats: Schema.HashSet(Seat),
    last: Schema.Option(Schema.Struct({ row: Schema.Int })),
    rows: Schema.Record(Schema.String.check(Schema.isMaxLength(3)), Schema.Int)
  }),
  commands: { Book: Replicated.command({ payload: { name: Schema.String, row: Schema.Int } }) },
  queries: { Show: Replicated.query({ success: Schema.String }) }
}) {
  static readonly layer = Bookings.toLayer(
    { seats: HashSet.empty(), last: Option.none(), rows: {} },
    {
      Book: ({ rows, seats }, booking) => [{
        rows: { ...rows, [booking.name]: booking.row },
        last: Option.some(booking),
        seats: HashSet.add(seats, new Seat({ row: booking.row }))
      }, undefined],
      Show: ({ last, rows }) => JSON.stringify([Option.getOrNull(last), rows])
    }
  )
}

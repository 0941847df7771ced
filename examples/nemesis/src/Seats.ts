/** A service that sells theatre seats, with a correct and a buggy way to book one. */
import { Effect, HashMap, Option, Schema } from "effect"
import { Replicated } from "effect-raft"

/** The guest who holds a seat; null if it is free. */
const Guest = Schema.NullOr(Schema.String)

export class Seats extends Replicated.Service<Seats>()("example/Seats", {
  state: Schema.HashMap(Schema.Int, Schema.String),
  commands: {
    /** Assigns the seat to the guest if it is free. Returns the seat's owner afterwards. */
    Book: Replicated.command({ payload: { seat: Schema.Int, guest: Schema.String }, success: Schema.String }),
    /** Assigns the seat to the guest, even if it is taken. */
    Assign: Replicated.command({ payload: { seat: Schema.Int, guest: Schema.String }, success: Schema.String })
  },
  queries: { Look: Replicated.query({ payload: { seat: Schema.Int }, success: Guest }) }
}) {
  static readonly layer = Seats.toLayer(HashMap.empty(), {
    Book: (state, { guest, seat }) => {
      const owner = Option.getOrElse(HashMap.get(state, seat), () => guest)
      return [HashMap.set(state, seat, owner), owner]
    },
    Assign: (state, { guest, seat }) => [HashMap.set(state, seat, guest), guest],
    Look: (state, { seat }) => Option.getOrNull(HashMap.get(state, seat))
  })
}

/** Books a seat atomically with one command, so the first guest gets it. */
export const book = (seats: Seats["Service"], seat: number, guest: string) => seats.Book({ seat, guest })

/** Books a seat with a query and then a command. This is a race: another guest can book it in between. */
export const bookWithRace = (seats: Seats["Service"], seat: number, guest: string) =>
  Effect.flatMap(
    seats.Look({ seat }),
    (owner) => owner === null ? seats.Assign({ seat, guest }) : Effect.succeed(owner)
  )

/**
 * The `TestCluster` workload for the service: the client actions, and a model that defines the correct results.
 *
 * Both implementations share the model: a free seat goes to the first guest who requests it, permanently.
 */
import { Nemesis, TestCluster } from "@effect-raft/testing"
import { Effect, Random } from "effect"
import type { Replicated } from "effect-raft"
import { Seats } from "./Seats.ts"

export interface Booking {
  readonly seat: number
  readonly guest: string
}

type Book = (
  seats: Seats["Service"],
  seat: number,
  guest: string
) => Effect.Effect<string, Replicated.RequestError>

const guests = ["Ada", "Ben", "Cy", "Di", "Ed", "Flo", "Guy", "Hal"]

export const workload = (book: Book) => ({
  service: Seats,
  layer: Seats.layer,
  model: {
    initial: "",
    apply: (owner: string, { guest }: Booking): readonly [string, string] =>
      owner === "" ? [guest, guest] : [owner, owner],
    keyOf: ({ seat }: Booking) => `seat ${seat}`
  },
  action: Effect.map(
    Effect.all([Random.nextIntBetween(1, 200), Random.nextIntBetween(0, guests.length - 1)]),
    ([seat, guestIndex]): Booking => ({ seat: Math.ceil(seat / 4), guest: guests[guestIndex] ?? "" })
  ),
  perform: (seats: Seats["Service"], { guest, seat }: Booking) => book(seats, seat, guest)
})

/** Searches for a failing seed, then shrinks it to a minimal set of faults. `kinds` are the faults to inject. */
export const investigate = (book: Book, count: number, kinds = Nemesis.all) => {
  const subject = workload(book)
  const found = TestCluster.search(subject, { seed: 1, count, clients: 8, faults: 5, kinds })
  return found.verdict === "good"
    ? found
    : TestCluster.shrink(subject, { seed: found.seed, clients: 8, faults: 5, kinds }).report
}

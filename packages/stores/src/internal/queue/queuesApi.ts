/**
 * The commands and queries of the queues. All times are in milliseconds.
 *
 * `Offer` and `Take` are those of clients of earlier releases, and of all clients while some member has an earlier one.
 */
import * as Replicated from "effect-raft/Replicated"
import * as Schema from "effect/Schema"
import { Status } from "./queuesState.ts"

const { Array: List, Boolean: Flag, Finite, Int, Literals, NullOr, optionalKey, String: Text, Struct, Tuple, Void } =
  Schema

/** The ticket belongs to another worker, who has an element of another queue. */
export class TicketTaken extends Schema.TaggedError<TicketTaken>()("TicketTaken", { ticket: Text }) {}

const Taken = NullOr(Struct({ id: Text, text: Text, attempts: Int }))
const Work = { queue: Text, ticket: Text, maxAttempts: Int, lease: Finite }

/** Where a list goes on. */
const Place = Tuple([Text, Text])

export const commands = {
  /**
   * Adds an element, unless its id is taken. With `isRenewable`, the id of one that has ended is free. An offer with a
   * `ticket` adds its element once, also if it is repeated after the element is gone.
   */
  Offer: Replicated.command({
    payload: { queue: Text, id: Text, text: Text, delay: Finite, isRenewable: Flag, ticket: optionalKey(Text) },
    success: Void
  }),
  /**
   * Adds an element whose id was drawn for it alone. So nothing is left of it soon after it is done. Returns false if
   * the id stands for something else.
   */
  Add: Replicated.command({ payload: { queue: Text, id: Text, text: Text, delay: Finite }, success: Flag }),
  /** Takes the first element of the line. The same ticket gets the same element again. */
  Take: Replicated.command({ payload: Work, success: Taken }),
  /**
   * Takes an element if it is the turn of the worker. Otherwise the worker waits in line, and gets null. The same
   * ticket gets the same element again, for another `lease`.
   */
  Next: Replicated.command({ payload: Work, success: Taken, error: TicketTaken }),
  /** The worker no longer waits. It gives back what it may have got meanwhile. */
  Leave: Replicated.command({ payload: { queue: Text, ticket: Text } }),
  /** Tells that the worker is alive. */
  Renew: Replicated.command({ payload: { ticket: Text, lease: Finite }, success: Void }),
  /**
   * Says how the work has ended. After `retry` the element rests for `delay`; `returned` does not count as an attempt.
   * `failure` says why the work has failed.
   */
  Settle: Replicated.command({
    payload: {
      ticket: Text,
      result: Literals(["done", "failed", "retry", "returned"]),
      delay: Finite,
      failure: optionalKey(Text)
    },
    success: Void
  }),
  /** Forgets elements that have ended so long ago, `limit` at most. Returns how many it has forgotten. */
  Forget: Replicated.command({
    payload: { status: Literals(["done", "failed"]), age: Finite, limit: Int },
    success: Int
  }),
  /** Gives an element that has failed to workers again, as if it were new. Returns whether there is one. */
  Retry: Replicated.command({ payload: { queue: Text, id: Text }, success: Flag })
}

export const queries = {
  /** Whether an element is ready. */
  IsReady: Replicated.query({ payload: { queue: Text }, success: Flag }),
  /** Whether a worker that waits in line must ask again. */
  MustAsk: Replicated.query({ payload: { queue: Text, ticket: Text }, success: Flag }),
  /**
   * How many elements each queue has in each status. An answer counts a part of them. `next` says where the next part
   * begins.
   */
  Count: Replicated.query({
    payload: { after: NullOr(Place) },
    success: Struct({
      counts: List(Struct({ queue: Text, status: Status, count: Int })),
      next: NullOr(Place)
    })
  }),
  /** Elements that have failed, those of one queue or of all, the earliest first. `age` says how long ago. */
  Failures: Replicated.query({
    payload: { queue: NullOr(Text), after: NullOr(Tuple([Finite, Text, Text])) },
    success: Struct({
      failures: List(Struct({ queue: Text, id: Text, attempts: Int, age: Finite, failure: Text, text: Text })),
      next: NullOr(Tuple([Finite, Text, Text]))
    })
  })
}

/** The payload of a command. */
export type Payload<T extends keyof typeof commands> = (typeof commands)[T]["payload"]["Type"]

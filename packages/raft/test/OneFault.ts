/** Wraps a service client to inject one fault: a request is rejected or lost, or its response is lost. */
import { Effect } from "effect"
import { Busy, NotLeader, Unknown } from "effect-raft/RaftError"

const unknown = Effect.fail(new Unknown({ position: undefined }))

type Request = (...request: ReadonlyArray<never>) => Effect.Effect<unknown, unknown>

/** The faults that can be injected, by description. */
export const ways = {
  "is rejected without a leader": () => Effect.fail(new NotLeader({ leader: undefined })),
  "is rejected by a busy node": () => Effect.fail(new Busy({ retryAfter: 20 })),
  "is lost": () => unknown,
  "loses its response": (request: Effect.Effect<unknown, unknown>) => Effect.andThen(request, unknown)
}
export type Way = keyof typeof ways

/** Returns the wrapped client and a flag that records whether the fault was injected. */
export const make = <Client extends object>(client: Client, tag: keyof Client & string, way: Way) => {
  const fault = { hasHappened: false }
  const request = client[tag] as Request
  const faulty: Request = (...payload) =>
    Effect.suspend(() => {
      if (fault.hasHappened) return request(...payload)
      fault.hasHappened = true
      return ways[way](request(...payload))
    })
  return [{ ...client, [tag]: faulty }, fault] as const
}

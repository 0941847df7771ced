/**
 * Limits what a node works on for others.
 *
 * A request beyond the limit gets its answer at once, and does nothing. So the one who asks learns that the node is
 * full, and does not wait in vain.
 */
import * as Effect from "effect/Effect"
import type * as BatchLimits from "../../primitives/batchLimits.ts"
import { hasRoom } from "../../primitives/batchLimits.ts"

export interface Limits {
  readonly maxRequests: number
  /** How many bytes all requests may have, unless there is only one. */
  readonly maxRequestBytes: number
}

export class LoadShedding {
  readonly #limits: BatchLimits.Limits
  #requests = 0
  #bytes = 0

  constructor({ maxRequestBytes, maxRequests }: Limits) {
    this.#limits = { count: maxRequests, bytes: maxRequestBytes }
  }

  /** Does the work for a request of `bytes`, or returns `refusal` if there is no room for it. */
  within<A>(bytes: number, work: Effect.Effect<A>, refusal: A): Effect.Effect<A> {
    return Effect.suspend(() => {
      if (!hasRoom(this.#limits, this.#requests, this.#bytes, bytes)) return Effect.succeed(refusal)
      this.#requests++
      this.#bytes += bytes
      return Effect.ensuring(
        work,
        Effect.sync(() => {
          this.#requests--
          this.#bytes -= bytes
        })
      )
    })
  }
}

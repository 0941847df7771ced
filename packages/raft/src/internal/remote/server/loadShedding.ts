/**
 * Load shedding: limits the remote requests that a node handles concurrently.
 *
 * A request over the limit is rejected immediately and has no effect. The sender does not have to wait for a timeout.
 */
import * as Effect from "effect/Effect"
import type * as BatchLimits from "../../primitives/batchLimits.ts"
import { hasCapacity } from "../../primitives/batchLimits.ts"

export interface Limits {
  readonly maxRequests: number
  /** The maximum total size of all requests, in bytes. A single request may exceed it. */
  readonly maxRequestBytes: number
}

export class LoadShedding {
  readonly #limits: BatchLimits.Limits
  #requests = 0
  #bytes = 0

  constructor({ maxRequestBytes, maxRequests }: Limits) {
    this.#limits = { count: maxRequests, bytes: maxRequestBytes }
  }

  /** Runs `work` for a request of size `bytes`, or returns `rejection` if the node is at capacity. */
  within<A>(bytes: number, work: Effect.Effect<A>, rejection: A): Effect.Effect<A> {
    return Effect.suspend(() => {
      if (!hasCapacity(this.#limits, this.#requests, this.#bytes, bytes)) return Effect.succeed(rejection)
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

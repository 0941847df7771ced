/** The readiness probe: waits until a node can serve queries. */
import * as Effect from "effect/Effect"
import { Busy, type Fatal } from "../../../RaftError.ts"
import type { RequestError } from "./requestErrors.ts"

/** A query that takes the normal read path, but completes without calling the state machine. */
const probe = Symbol.for("effect-raft/readinessProbe")

export const isProbe = (query: unknown): boolean => query === probe

/** The delay between probes, in milliseconds. */
const retryDelay = 100

/** The result of a probe on a blocked node. */
export const blocked = new Busy({ kind: "Blocked", retryAfter: retryDelay, reason: "this node is blocked" })

/** Waits until `read` succeeds. A witness never serves reads, so it is ready once it has a known leader. */
export const wait = (read: (query: unknown) => Effect.Effect<unknown, RequestError>): Effect.Effect<void, Fatal> =>
  Effect.matchEffect(read(probe), {
    onSuccess: () => Effect.void,
    onFailure: (error) => {
      if (error._tag === "Fatal") return Effect.fail(error)
      if (error._tag === "NotLeader" && error.leader !== undefined) return Effect.void
      return Effect.delay(Effect.suspend(() => wait(read)), retryDelay)
    }
  })

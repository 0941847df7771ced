/** How the stores ask the mailboxes: an outage is a pause, as long as a silent runner keeps its locks. */
import { PersistenceError } from "effect/cluster/ClusterError"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import { untilKnown } from "../retry.ts"

/** The cluster can never store this, for instance because it is too large. */
export class Unstorable extends Data.TaggedError("Unstorable")<{ readonly cause: unknown }> {
  override get message() {
    return this.cause instanceof Error ? this.cause.message : String(this.cause)
  }
}

/** The runner ends, and the cluster has not answered in time. */
class TooLate extends Data.TaggedError("TooLate") {
  override readonly message = "the runner ends, and the cluster does not answer"
}

/** The leader answers by its lease, and writes nothing. */
export const fresh = { consistency: "lease" } as const

/** The own node answers by what it has applied. That contains all that this process has stored. */
export const near = { consistency: "stale" } as const

/**
 * How long a runner that ends waits for the first answer, and for others once there was none, in milliseconds. Docker
 * kills a process after ten seconds. If all members end together, the last ones have no majority. What they do not give
 * back expires.
 */
const farewell = { first: 2000, next: 200 }

export interface MailboxRequests {
  /** Repeats a request that may be made twice, and fails as Effect expects. */
  readonly ask: <A, E>(request: Effect.Effect<A, E>) => Effect.Effect<A, PersistenceError>
  /** Makes a request that a runner which ends can do without. */
  readonly tryWhenEnding: (request: Effect.Effect<void, PersistenceError>) => Effect.Effect<void, PersistenceError>
  /** Tells that the runner of this process ends, or that it begins again. */
  readonly setEnding: (ends: boolean) => void
}

/** `patience` says for how many milliseconds a request is repeated. */
export const make = (patience: number): MailboxRequests => {
  /** How long the runner waits if it ends; undefined while it runs. */
  let last: number | undefined
  return {
    ask: (request) =>
      Effect.suspend(() => {
        const repeated = untilKnown(request, () => last ?? patience)
        if (last === undefined) return repeated
        return Effect.timeoutOrElse(repeated, {
          duration: last,
          orElse: () => {
            last &&= farewell.next
            return Effect.fail(new TooLate())
          }
        })
      }).pipe(
        Effect.catchDefect((cause) => Effect.fail(new Unstorable({ cause }))),
        PersistenceError.refail
      ),
    tryWhenEnding: (request) =>
      Effect.catchTag(request, "PersistenceError", (error) => last === undefined ? Effect.fail(error) : Effect.void),
    setEnding: (ends) => {
      last = ends ? farewell.first : undefined
    }
  }
}

/** Retry policy for `Mailboxes` requests. An outage shorter than the lock expiration only delays the requests. */
import * as Realms from "effect-raft/shared/Realms"
import { PersistenceError } from "effect/cluster/ClusterError"
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import { isRetryable, withRetries } from "../retry.ts"

/** The cluster can never store this value, for example because it is too large. */
export class Unstorable extends Data.TaggedError("Unstorable")<{ readonly cause: unknown }> {
  override get message() {
    return Realms.messageOf(this.cause)
  }
}

/** A request timed out during runner shutdown. */
class TooLate extends Data.TaggedError("TooLate") {
  override readonly message = "the cluster did not respond during runner shutdown"
}

/** Whether `call` failed because the cluster stayed unavailable. */
export const isOutage = (error: unknown): boolean =>
  error instanceof PersistenceError && (isRetryable(error.cause) || error.cause instanceof TooLate)

/** A lease read, which the leader serves without writing. */
export const leaseRead = { consistency: "lease" } as const

/** A stale read from the local node's applied state, which includes all writes by this process. */
export const staleRead = { consistency: "stale" } as const

/**
 * Request timeouts during runner shutdown, in milliseconds: `first` applies until a request times out, and `next` after
 * that. If all members stop together, the last members have no quorum. They must give up quickly, because Docker kills
 * a process after ten seconds. Their unreleased locks expire.
 */
const shutdownTimeouts = { first: 2000, next: 200 }

export interface MailboxRequests {
  /** Retries an idempotent request, and maps failures to Effect's `PersistenceError`. */
  readonly call: <A, E>(request: Effect.Effect<A, E>) => Effect.Effect<A, PersistenceError>
  /** Runs a request, ignoring its failure if the runner is shutting down. */
  readonly bestEffortOnShutdown: (
    request: Effect.Effect<void, PersistenceError>
  ) => Effect.Effect<void, PersistenceError>
  /** Marks the local runner as shutting down, or as running again. */
  readonly setShuttingDown: (isShuttingDown: boolean) => void
}

/** `retryTimeout` is how long a request is retried, in milliseconds. */
export const make = (retryTimeout: number): MailboxRequests => {
  /** The current shutdown timeout; undefined while the runner is running. */
  let shutdownTimeout: number | undefined
  return {
    call: (request) =>
      Effect.suspend(() => {
        const retried = withRetries(request, () => shutdownTimeout ?? retryTimeout)
        if (shutdownTimeout === undefined) return retried
        return Effect.timeoutOrElse(retried, {
          duration: shutdownTimeout,
          orElse: () => {
            shutdownTimeout &&= shutdownTimeouts.next
            return Effect.fail(new TooLate())
          }
        })
      }).pipe(
        Effect.catchDefect((cause) => Effect.fail(new Unstorable({ cause }))),
        PersistenceError.refail
      ),
    bestEffortOnShutdown: (request) =>
      Effect.catchTag(
        request,
        "PersistenceError",
        (error) => shutdownTimeout === undefined ? Effect.fail(error) : Effect.void
      ),
    setShuttingDown: (isShuttingDown) => {
      shutdownTimeout = isShuttingDown ? shutdownTimeouts.first : undefined
    }
  }
}

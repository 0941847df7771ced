/** Supervises a node's fibers: if one exits, all are stopped and the node reports the reason. */
import * as Cause from "effect/Cause"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { NodeId } from "../../engine/data/LogPosition.ts"
import { Fatal } from "../../RaftError.ts"
import { StorageError } from "../../Storage.ts"
import * as FailureLog from "../reporting/failureLog.ts"
import { isLasting } from "./exitCodes.ts"

type Failure = Fatal | StorageError

const reasonOf = (exit: Exit.Exit<unknown, Failure>): Fatal => {
  if (Exit.isSuccess(exit)) return new Fatal({ reason: "Stopped", cause: new Error("its tasks have exited") })
  const error = Cause.squash(exit.cause)
  if (error instanceof Fatal) return error
  if (error instanceof StorageError) return new Fatal({ reason: "Storage", cause: error })
  if (!Cause.hasInterruptsOnly(exit.cause)) return new Fatal({ reason: "Invariant", cause: error })
  return new Fatal({ reason: "Stopped", cause: new Error("its scope was closed") })
}

/**
 * Runs the fibers until the scope closes or one of them fails, then runs `onStop` once. Returns an effect that waits
 * until the node has stopped, and yields the reason.
 */
export const supervise = Effect.fnUntraced(function*(
  id: NodeId,
  fibers: ReadonlyArray<Effect.Effect<never, Failure>>,
  onStop: (reason: Fatal) => Effect.Effect<void>
) {
  const stopped = yield* Deferred.make<Fatal>()
  const stop = Effect.fnUntraced(function*(exit: Exit.Exit<unknown, Failure>) {
    const fatal = reasonOf(exit)
    // Log first, because `onStop` passes the error to callers that would report it too.
    if (fatal.reason !== "Stopped") {
      yield* FailureLog.once(`${id}: ${fatal.message}`, Cause.fail(fatal), !isLasting(fatal))
    }
    yield* onStop(fatal)
    yield* Deferred.succeed(stopped, fatal)
  })
  yield* Effect.all(fibers, { concurrency: "unbounded", discard: true }).pipe(
    Effect.onExit(stop),
    Effect.ignoreCause,
    Effect.forkScoped({ startImmediately: true })
  )
  return Deferred.await(stopped)
})

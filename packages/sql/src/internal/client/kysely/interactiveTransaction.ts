/** Turns `withTransaction` into the separate begin, commit and rollback calls of a Promise-based driver. */
import type * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type { Scope } from "effect/Scope"
import { type SqlClient, type SqlError } from "effect/sql"
import * as Client from "../connection/sqlClient.ts"

export interface InteractiveTransaction {
  /** The services with which a statement joins the transaction. */
  readonly context: Context.Context<SqlClient.SqlClient>
  readonly commit: Effect.Effect<void, SqlError.SqlError>
  readonly rollback: Effect.Effect<void>
}

/** Begins a transaction. It is rolled back if `scope` closes first. */
export const begin = Effect.fnUntraced(function*(purpose: Client.Purpose, scope: Scope) {
  const started = yield* Deferred.make<InteractiveTransaction["context"], SqlError.SqlError>()
  const finished = yield* Deferred.make<void>()
  const body = Effect.flatMap(Effect.context<SqlClient.SqlClient>(), (context) => Deferred.succeed(started, context))
  const fiber = yield* Client.withPurpose(purpose, Effect.andThen(body, Deferred.await(finished))).pipe(
    Effect.forkIn(scope)
  )
  // Pass a failure on to `started`. An observer runs even if the fiber is interrupted before it starts.
  fiber.addObserver((exit) => {
    if (exit._tag === "Failure") Deferred.doneUnsafe(started, Effect.failCause(exit.cause))
  })
  const transaction: InteractiveTransaction = {
    context: yield* Deferred.await(started),
    commit: Effect.andThen(Deferred.succeed(finished, undefined), Fiber.join(fiber)),
    rollback: Fiber.interrupt(fiber)
  }
  return transaction
})

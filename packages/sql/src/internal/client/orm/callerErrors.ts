/** Errors that lead to a statement and its caller. An error from a fiber has only the fiber's stack frames. */
import * as Effect from "effect/Effect"
import { type SqlClient, SqlError } from "effect/sql"
import { inspect } from "node:util"
import type { Services } from "../connection/promiseServices.ts"

/** The ORM's own frames can fill V8's default limit of 10. */
const ormFrames = 20

/**
 * Copies a `SqlError`, which several callers may share. Call it after an `await`, where the stack lists the awaiting
 * functions. The message stays the same, because programs match it. Parameters are omitted, because errors get logged.
 */
export const atCaller = (error: unknown, query?: string): unknown => {
  if (!SqlError.isSqlError(error)) return error
  const copy = new SqlError.SqlError({ reason: error.reason })
  const site = { name: copy.name, message: copy.message + (query ? `\nFailed query: ${query}` : ""), stack: "" }
  const limit = Error.stackTraceLimit
  // `Reflect` ignores frozen intrinsics.
  Reflect.set(Error, "stackTraceLimit", limit + ormFrames)
  Error.captureStackTrace(site, atCaller)
  Reflect.set(Error, "stackTraceLimit", limit)
  // Effect prints an error without its stack, so restore the format of Node.
  Object.defineProperty(copy, inspect.custom, { value: undefined })
  return Object.assign(copy, { stack: site.stack }, query && { query })
}

/** Rejects with `atCaller` of a failure. A defect, such as a callback's exception, is rethrown unchanged. */
export const runForCaller = async <A, E>(
  services: Services,
  effect: Effect.Effect<A, E, SqlClient.SqlClient>,
  queryOf?: (error: E) => string | undefined
): Promise<A> => {
  const result = await Effect.runPromiseWith(services)(Effect.result(effect))
  if (result._tag === "Failure") throw atCaller(result.failure, queryOf?.(result.failure))
  return result.success
}

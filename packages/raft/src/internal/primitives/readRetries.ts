/**
 * Retries failed reads of the storage.
 *
 * A read changes nothing, so it is safe to repeat. It also fails on a healthy disk, if a concurrent write has removed
 * its data. Such a failure is neither retried nor reported.
 */
import * as Effect from "effect/Effect"
import * as Backoff from "../../shared/Backoff.ts"
import { Failed, StorageError } from "../../Storage.ts"

/** The retries take about 1.5 seconds in total. */
const backoffLimits = { first: 50, longest: 800 } as const
const maxRetries = 5

/**
 * Repeats a failed read while its data is stored, unless that data is corrupt. A defect counts as a failure, because
 * that is how a custom storage's rejected promise arrives.
 */
export const withRetries = <A>(
  source: string,
  read: () => Effect.Effect<A, StorageError>,
  isStored: () => boolean
): Effect.Effect<A, StorageError> => {
  const once = Effect.catchDefect(
    Effect.suspend(read),
    (cause) => Effect.fail(new StorageError({ reason: new Failed({ operation: "read", path: source, cause }) }))
  )
  const attempt = (retries: number): Effect.Effect<A, StorageError> =>
    Effect.catch(once, (error) =>
      Effect.gen(function*() {
        if (error.reason._tag === "Corrupt" || retries === maxRetries || !isStored()) return yield* error
        if (retries === 0) yield* Effect.logWarning(`could not read ${source}, and will retry: ${error.message}`)
        yield* Effect.sleep(Backoff.after(backoffLimits, retries))
        return yield* attempt(retries + 1)
      }))
  return attempt(0)
}

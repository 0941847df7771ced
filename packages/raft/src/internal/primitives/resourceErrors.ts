/** Distinguishes resource exhaustion, which depends on the machine, from deterministic errors. */
import * as Cause from "effect/Cause"
import * as Predicate from "effect/Predicate"

/** The stack overflow and out-of-memory messages of V8, JavaScriptCore and SpiderMonkey. */
const messages =
  /^(?:Maximum call stack size exceeded|too much recursion|out of memory|Array buffer allocation failed)/i

/**
 * Returns whether an error, or one of its causes, is a stack overflow or an out-of-memory error. The limits differ
 * between nodes, so such errors are not deterministic.
 */
export const isExhaustion = (error: unknown): boolean => {
  try {
    return hasExhaustionCause(error)
  } catch {
    // The error's fields cannot be read, so it is not a platform error.
    return false
  }
}

/** Returns `fallback` if `run` throws. Rethrows resource exhaustion, which must not decide a result. */
export const tryOr = <A>(run: () => A, fallback: A): A => {
  try {
    return run()
  } catch (error) {
    if (isExhaustion(error)) throw error
    return fallback
  }
}

const hasExhaustionCause = (error: unknown): boolean => {
  let cause = error
  for (let depth = 0; depth < maxDepth && cause instanceof Error; depth++) {
    if ((cause instanceof RangeError || cause.name === "InternalError") && messages.test(cause.message)) return true
    cause = Predicate.hasProperty(cause, "cause") ? cause.cause : undefined
    // Schemas wrap their defects in an Effect `Cause`.
    if (Cause.isCause(cause)) cause = Cause.squash(cause)
  }
  return false
}

/** Limits the traversal, because an error may be its own cause. */
const maxDepth = 8

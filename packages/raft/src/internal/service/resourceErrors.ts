/**
 * Tells errors that depend on the machine from those that every node gets alike.
 */
import * as Cause from "effect/Cause"
import * as Predicate from "effect/Predicate"

/** How V8, JavaScriptCore and SpiderMonkey say that the stack or the memory is used up. */
const messages =
  /^(?:Maximum call stack size exceeded|too much recursion|out of memory|Array buffer allocation failed)/i

/**
 * Tells whether an error, or one that it names as its cause, says that the process has used up its stack or its memory.
 * How much there is differs between nodes, and so does the command at which it ends.
 */
export const isExhaustion = (error: unknown): boolean => {
  try {
    return says(error)
  } catch {
    // Its fields cannot be read, so it is no error of the platform.
    return false
  }
}

const says = (error: unknown): boolean => {
  let cause = error
  for (let depth = 0; depth < maxDepth && cause instanceof Error; depth++) {
    if ((cause instanceof RangeError || cause.name === "InternalError") && messages.test(cause.message)) return true
    cause = Predicate.hasProperty(cause, "cause") ? cause.cause : undefined
    // Schemas give what has died inside of them as an Effect `Cause`.
    if (Cause.isCause(cause)) cause = Cause.squash(cause)
  }
  return false
}

/** An error may name itself as its cause. */
const maxDepth = 8

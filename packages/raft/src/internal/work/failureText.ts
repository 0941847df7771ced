/** Describes a failure in linear time, whatever the application has thrown. */
import * as Cause from "effect/Cause"
import * as Predicate from "effect/Predicate"
import { messageOf } from "../reporting/defects.ts"

const maxLength = 500

/** `Cause.pretty` indents each nested cause further, so its time is quadratic in their number. */
const maxDepth = 100

const isShallow = (error: unknown): boolean => {
  const seen = new Set<unknown>()
  for (let each = error; Predicate.hasProperty(each, "cause") && !seen.has(each); each = each.cause) {
    if (seen.add(each).size > maxDepth) return false
  }
  return true
}

const errorOf = (reason: Cause.Reason<unknown>): unknown =>
  reason._tag === "Fail" ? reason.error : reason._tag === "Die" ? reason.defect : undefined

const prettyOf = (cause: Cause.Cause<unknown>): string | undefined => {
  try {
    return cause.reasons.map(errorOf).every(isShallow) ? Cause.pretty(cause) : undefined
  } catch {
    return undefined
  }
}

/**
 * Returns a cause that is safe to log, which is the given one if possible. The text has no stack frames, which would
 * displace a nested cause. `whole` has them, and no limit.
 */
export const describe = (cause: Cause.Cause<unknown>) => {
  const pretty = prettyOf(cause)
  const whole = pretty ?? messageOf(Cause.squash(cause))
  const text = whole.replaceAll(/\n +at .*(\n *\}$)*/gm, "").slice(0, maxLength).toWellFormed()
  return { text, whole, printable: pretty === undefined ? Cause.die(text) : cause }
}

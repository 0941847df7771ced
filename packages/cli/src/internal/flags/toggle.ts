/** Boolean flags. */
import * as Flag from "effect/cli/Flag"

/** A flag that is off unless it is passed. */
export const toggle = (name: string, description: string) =>
  Flag.Boolean(name).pipe(Flag.withDescription(description), Flag.withDefault(false))

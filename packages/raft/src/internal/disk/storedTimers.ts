/** Lets the timed changes of a state on disk take effect exactly once. */
import * as Effect from "effect/Effect"
import type { LogPosition } from "../../engine/data/LogPosition.ts"
import { type Disk, encodePosition, type StateMachine } from "../../StateMachine.ts"
import type { StoredTimers } from "../commands/services/hostedMachine.ts"
import type { StoredMachine } from "./storedMachine.ts"

type Wake = NonNullable<StateMachine["Service"]["wake"]>

const lostPosition = (id: string, given: LogPosition, found: LogPosition): string =>
  `${id} has not stored the position of a \`wake\`: \`disk.position\` is ${encodePosition(found)} instead of ` +
  `${encodePosition(given)}. A restart can repeat its timed changes. Store the third argument of \`wake\` with them, ` +
  "as the text of StateMachine.encodePosition"

/**
 * A `wake` that stores no position, or drops its fraction, works until a crash falls between two changes. The position
 * is therefore read back once after each start, before the batch that follows a `wake`.
 */
export const make = (stored: StoredMachine, disk: Disk, wake: Wake): StoredTimers & { readonly wake: Wake } => {
  let check: "Pending" | "Done" | LogPosition = "Pending"
  const readBack = Effect.suspend(() => {
    const given = check
    // A command of the same batch may have stored a later position.
    if (typeof given === "string" || given.index !== stored.last) return Effect.void
    check = "Done"
    return Effect.flatMap(
      disk.position,
      (found) => found.index === given.index ? Effect.void : Effect.logWarning(lostPosition(stored.id, given, found))
    )
  })
  return {
    wake: (now, agreed, position) => {
      if (position !== undefined) {
        stored.dispatched(position)
        if (check !== "Done") check = position
      }
      return wake(now, agreed, position)
    },
    beforeBatch: Effect.suspend(() => stored.call(() => readBack)),
    contains: (position) => stored.skips(position)
  }
}

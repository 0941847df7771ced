/** Runs a stored state machine that is alone on its node, so that the applier calls it directly, timers included. */
import * as Effect from "effect/Effect"
import type { LogPosition } from "../../engine/data/LogPosition.ts"
import { encodePosition, type StateMachine } from "../../StateMachine.ts"
import type { HostedMachine } from "../commands/services/hostedMachine.ts"
import { statesOf, type StoredMachine } from "./storedMachine.ts"

type Machine = StateMachine["Service"]

const lostPosition = (id: string, given: LogPosition, found: LogPosition): string =>
  `${id} has not stored the position of a \`wake\`: \`disk.position\` is ${encodePosition(found)} instead of ` +
  `${encodePosition(given)}. A restart can repeat its timed changes. Store the third argument of \`wake\` with them, ` +
  "as the text of StateMachine.encodePosition"

/**
 * The timers of a state on disk. `onWake` records a timed change for the next snapshot.
 *
 * A `wake` that stores no position, or drops its fraction, works until a crash falls between two changes. The position
 * is therefore read back once after each start, before the batch that follows a `wake`.
 */
const timersOf = (stored: StoredMachine, onWake: (position: LogPosition) => void) => {
  const { disk, wake } = stored.machine
  if (disk === undefined || wake === undefined) return undefined
  let check: "Pending" | "Done" | { readonly given: LogPosition; readonly last: number } = "Pending"
  const readBack = Effect.suspend(() => {
    // A command of the same batch has stored a later position.
    if (typeof check === "string" || check.last !== stored.last) return Effect.void
    const { given } = check
    check = "Done"
    return Effect.flatMap(
      disk.position,
      (found) => found.index === given.index ? Effect.void : Effect.logWarning(lostPosition(stored.id, given, found))
    )
  })
  const recording: Machine["wake"] = (now, agreed, position) => {
    if (position !== undefined) onWake(position)
    if (position !== undefined && check !== "Done") check = { given: position, last: stored.last }
    return wake(now, agreed, position)
  }
  const beforeBatch = Effect.suspend(() => stored.call(() => readBack))
  return { wake: recording, beforeBatch, contains: (position: LogPosition) => stored.skips(position) }
}

/** The caller replaces `snapshot` and `restore`, and tells `stored` what it has dispatched. */
export const make = (stored: StoredMachine, onWake: (position: LogPosition) => void): HostedMachine => {
  const { agree, repair, wake } = stored.machine
  const storedTimers = timersOf(stored, onWake)
  return {
    machine: {
      ...stored.machine,
      apply: (commands) => stored.apply(commands),
      read: (query, applied, now) => stored.call(({ read }) => read(query, applied, now)),
      agree: agree && ((agreed) => stored.call(() => agree(agreed))),
      wake: storedTimers?.wake ?? wake,
      repair: repair && { ...repair, discard: stored.call(() => stored.discardIfDiverged) }
    },
    states: statesOf([stored], () => stored),
    storedTimers
  }
}

/**
 * Keeps alarms about what the storage finds out between writes, so that operators hear of it before the node must stop.
 */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../engine/data/LogPosition.ts"
import type { Loaded, Storage, StorageError } from "../../../Storage.ts"
import type { Alarms } from "./alarms.ts"

// Tells that the disk of this node has lost a part of the log.
//
// A leader sends the entries again, and then no trace is left in the log. But a disk that has lost something once may
// lose more, so the node raises an alarm.

/** A sentence for operators. Undefined if the storage was sound when it was opened. */
export const sentenceOf = (id: NodeId, { damaged, log }: Loaded): string | undefined => {
  if (damaged === undefined) return undefined
  const first = log.last + 1
  const entries = damaged.last > first ? `the entries ${first} to ${damaged.last}` : `entry ${damaged.last}`
  // A snapshot can stand for all that was lost.
  const lost = damaged.last < first ? "a part of the log that a snapshot covers" : entries
  return `the disk of ${id} had lost ${lost} when ${id} started. Check this disk: it may lose more. ${damaged.found.message}`
}

export interface Options {
  readonly id: string
  readonly storage: Pick<Storage["Service"], "watch">
  readonly alarms: Pick<Alarms, "has" | "raise">
}

/** Runs until the storage has lost its files. */
export const run = ({ alarms, id, storage }: Options): Effect.Effect<never, StorageError> => {
  if (storage.watch === undefined) return Effect.never
  const warn = (message: string) =>
    Effect.suspend(() => {
      // An operator who has cleared the alarm without making room hears of it again.
      if (alarms.has("room", id)) return Effect.void
      const sentence = `${id}: ${message}`
      alarms.raise("room", id, sentence)
      return Effect.logWarning(sentence)
    })
  return Effect.tapError(storage.watch(warn), ({ message }) => Effect.sync(() => alarms.raise("disk", id, message)))
}

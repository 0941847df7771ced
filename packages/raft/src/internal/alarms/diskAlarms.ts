/** Raises alarms for problems that the storage detects between writes, to warn operators before the node must stop. */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../engine/data/LogPosition.ts"
import type { Loaded, Storage, StorageError } from "../../Storage.ts"
import type { Alarms } from "./alarms.ts"

/**
 * Describes the log entries that this node's disk has lost. Undefined if the storage was intact when it was opened.
 *
 * Once the leader has resent the entries, the log shows no sign of the loss. But a disk that has lost data once may
 * lose more, so the node raises an alarm with this message.
 */
export const corruptionMessage = (id: NodeId, { damaged, log }: Loaded): string | undefined => {
  if (damaged === undefined) return undefined
  const first = log.last + 1
  const entries = damaged.last > first ? `entries ${first} to ${damaged.last}` : `entry ${damaged.last}`
  // Name no entries if a snapshot covers everything that was lost.
  const lost = damaged.last < first ? "a part of the log that a snapshot covers" : entries
  return `the disk of ${id} had lost ${lost} when ${id} started. Check this disk: it may lose more. ${damaged.found.message}`
}

export interface Options {
  readonly id: string
  readonly storage: Pick<Storage["Service"], "watch">
  readonly alarms: Pick<Alarms, "has" | "raise">
  readonly stateBytes?: (() => number) | undefined
}

/** Monitors the storage. Fails when the storage has lost its files. */
export const run = ({ alarms, id, stateBytes, storage }: Options): Effect.Effect<never, StorageError> => {
  if (storage.watch === undefined) return Effect.never
  const warn = (message: string) =>
    Effect.suspend(() => {
      // If an operator clears the alarm without freeing space, the alarm is raised again.
      if (alarms.has("room", id)) return Effect.void
      const warning = `${id}: ${message}`
      alarms.raise("room", id, warning)
      return Effect.logWarning(warning)
    })
  return Effect.tapError(
    storage.watch(warn, stateBytes),
    ({ message }) => Effect.sync(() => alarms.raise("disk", id, message))
  )
}

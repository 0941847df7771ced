/** Reads entries from disk for the driver's components, so that none of them can drop a failure. */
import * as Effect from "effect/Effect"
import type { Index } from "../../engine/data/LogPosition.ts"
import type { State } from "../../engine/data/State.ts"
import type { Storage } from "../../Storage.ts"
import type { Alarms } from "../alarms/alarms.ts"
import { withRetries } from "../primitives/readRetries.ts"

type StoredLog = Pick<State, "id" | "log"> & { readonly durability: Pick<State["durability"], "durable"> }

/** Whether a healthy storage could read these entries. */
export const areStored = ({ durability, log }: StoredLog, from: Index, to: Index): boolean =>
  from > log.boundary.index && to <= durability.durable

export interface Options {
  readonly alarms: Pick<Alarms, "has" | "raise">
  readonly current: { readonly state: StoredLog }
}

/** Like `Storage.read`, but retries, and raises an alarm if the read still fails. */
export const make =
  (
    { alarms, current }: Options,
    storage: Pick<Storage["Service"], "read">
  ): Storage["Service"]["read"] =>
  (from, to, maxBytes) => {
    const isStored = () => areStored(current.state, from, to)
    return Effect.tapError(withRetries("the log", () => storage.read(from, to, maxBytes), isStored), (error) => {
      const { id } = current.state
      const subject = `log of ${id}`
      if (!isStored() || alarms.has("disk", subject)) return Effect.void
      const message = `${id} could not read its log from entry ${from}: ${error.message}. ` +
        `Check this disk, and run \`effect-raft doctor\` before you restart ${id}`
      alarms.raise("disk", subject, message)
      return Effect.logWarning(message)
    })
  }

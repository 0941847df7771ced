/**
 * What Windows does differently from POSIX systems.
 */
import type { StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { codeOf } from "./file.ts"

export const isWindows = process.platform === "win32"

/** While a virus scanner or an indexer reads a file, Windows refuses to rename or delete it with one of these codes. */
const busyCodes = ["EPERM", "EACCES", "EBUSY"]

const retries = { times: 9, schedule: Schedule.exponential("10 millis") }

/** Retries a renaming or a deletion for about five seconds. On other systems, the same codes are final. */
export const retryWhileBusy = <A>(
  change: Effect.Effect<A, StorageError>,
  isNeeded = isWindows
): Effect.Effect<A, StorageError> =>
  isNeeded
    ? Effect.retry(change, { ...retries, while: (error) => busyCodes.includes(String(codeOf(error))) })
    : change

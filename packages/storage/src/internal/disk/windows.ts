/** Workarounds for file system behaviour on Windows. */
import type { StorageError } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import { codeOf } from "./file.ts"

const isWindows = process.platform === "win32"

/** Windows fails a rename or delete with one of these codes while a virus scanner or indexer is reading the file. */
const busyCodes = ["EPERM", "EACCES", "EBUSY"]

const retries = { times: 9, schedule: Schedule.exponential("10 millis") }

/** On Windows, retries a rename or delete for about five seconds. On other systems, these errors are not retried. */
export const retryWhileBusy = <A>(
  change: Effect.Effect<A, StorageError>,
  isNeeded = isWindows
): Effect.Effect<A, StorageError> =>
  isNeeded
    ? Effect.retry(change, { ...retries, while: (error) => busyCodes.includes(String(codeOf(error))) })
    : change

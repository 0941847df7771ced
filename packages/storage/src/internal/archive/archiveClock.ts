/** The archive's clock. It counts the node's running time, so that neither a clock step nor downtime expires a file. */
import type { Clock } from "effect/Clock"
import * as Effect from "effect/Effect"
import { join } from "node:path"
import { Disk } from "../disk/disk.ts"
import * as SmallFile from "../disk/smallFile.ts"
import { list, type Location } from "./archiveNames.ts"

/** How often the time is stored, in milliseconds. */
const interval = 60_000

const name = "clock"

export interface ArchiveClock {
  readonly now: () => number
  /** Stores the time, at most once per interval. */
  readonly store: Effect.Effect<void>
}

/** Resumes at the stored time, or at the time of the newest file if that is later. */
export const resume = Effect.fnUntraced(function*(location: Location, clock: Clock) {
  const { directory, disk } = location
  const withDisk = Effect.provideService(Disk, disk)
  const text = yield* Effect.orElseSucceed(withDisk(SmallFile.read(join(directory, name))), () => undefined)
  const files = yield* Effect.orElseSucceed(list(location), () => [])
  let stored = Math.max(/^\d{1,15}$/.test(String(text)) ? Number(text) : 0, ...files.map(({ addedAt }) => addedAt))
  const monotonic = () => Number(clock.monotonicTimeNanosUnsafe() / 1_000_000n)
  const offset = stored - monotonic()
  const now = () => offset + monotonic()
  const store = Effect.suspend(() => {
    if (now() - stored < interval) return Effect.void
    stored = now()
    return Effect.ignore(withDisk(SmallFile.replace(directory, name, Buffer.from(String(stored)))))
  })
  const resumed: ArchiveClock = { now, store }
  return resumed
})

/** The log line for a database that the node has set aside. */
import * as Effect from "effect/Effect"
import { existsSync } from "node:fs"
import { type Category, maxReplaced } from "../../sqlite/files/setAside.ts"

/** Describes what was moved: the database, or only its WAL if another process had deleted the database. */
const describeMove = (path: string): string =>
  !existsSync(path) && existsSync(`${path}-wal`)
    ? `the WAL of the missing database was moved to ${path}-wal`
    : `the database was moved to ${path}`

export const logSetAside = (path: string, category: Category, reason: string): Effect.Effect<void> =>
  Effect.logWarning(
    `${describeMove(path)}, because ${reason}. ${
      category === "orphaned"
        ? "It may be the only copy of some writes: delete it once you no longer need it"
        : `The node keeps the newest ${maxReplaced} such files`
    }`
  )

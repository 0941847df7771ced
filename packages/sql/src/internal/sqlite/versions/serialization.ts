/** Copying an in-memory database needs `serialize` and `deserialize`. Its other statements work without them. */
import { DatabaseSync } from "node:sqlite"

/** Why this runtime cannot copy an in-memory database; undefined if it can. */
export const whyUnsupported = (): string | undefined =>
  typeof DatabaseSync.prototype.serialize === "function" ? undefined : (
    "an in-memory SQL database needs DatabaseSync.serialize for streams, read-only transactions, snapshots and VACUUM, " +
    `and Node ${process.version} lacks it. Upgrade to Node 26.15 or later, or store the database in a file`
  )

export const assertSupported = (): void => {
  const message = whyUnsupported()
  if (message !== undefined) throw new Error(message)
}

/** Examines a node's SQL database file for the offline tools. */
import * as SqliteHeader from "effect-raft/shared/SqliteHeader"
import * as Effect from "effect/Effect"
import type { Stdio } from "effect/Stdio"
import { closeSync, existsSync, openSync, readSync } from "node:fs"
import { tryLoad } from "../load.ts"
import * as FormatUnits from "../terminal/formatUnits.ts"
import * as Progress from "../terminal/progress.ts"

export interface Examined {
  readonly path: string
  readonly state: "intact" | "corrupt" | "missing" | "unchecked"
  /** If the database is intact, its size and applied index. Otherwise a description of the problem. */
  readonly detail: string
  /** Whether the file stores a disk ID, which identifies it as a member's database. */
  readonly isReplica: boolean
  /**
   * The last log entry that the database has applied. Undefined if the file is unreadable or belongs to another log.
   */
  readonly index?: number | undefined
  /** The term of that entry. */
  readonly term?: number | undefined
}

/** Checks a database file. `disk` is the disk ID of the node's log. A database with another ID counts as corrupt. */
export const examine = (path: string, disk: number | undefined): Effect.Effect<Examined, never, Stdio> => {
  const other = (state: Examined["state"], detail: string) => Effect.succeed({ path, state, detail, isReplica: false })
  if (!existsSync(path)) return other("missing", "there is no such file")
  return tryLoad(() => import("@effect-raft/sql/Verification")).pipe(
    Effect.flatMap(({ checkFile }) =>
      Progress.during(checkFile(path), Effect.succeed(`checking the database ${path}`))
    ),
    Effect.map((report): Examined => {
      const isOfOtherLog = disk !== undefined && report.disk !== undefined && report.disk !== disk
      const problem = report.problem ??
        (isOfOtherLog ? `it belongs to another log (disk ID ${report.disk})` : undefined)
      const content = report.index === 0
        ? "but EMPTY. If the cluster has SQL data, this node has yet to rebuild its database. "
          + "Keep any -raft-replaced-N or -raft-orphaned-N file next to it, which may have the rows"
        : `applied up to entry ${report.index}`
      const warning = report.isDiverged ? ". Its rows MAY BE WRONG, because its node had diverged or fallen behind" : ""
      const detail = problem ?? `${FormatUnits.bytes(report.bytes)}, ${content}${warning}`
      const state = problem === undefined ? "intact" : "corrupt"
      return {
        path,
        state,
        detail,
        isReplica: report.disk !== undefined,
        index: isOfOtherLog ? undefined : report.index,
        term: isOfOtherLog ? undefined : report.term
      }
    }),
    Effect.catch(({ message }) => other("unchecked", message))
  )
}

/** Whether the file is named like a SQLite database, but does not start with SQLite's header. */
export const hasLostHeader = (path: string): boolean => {
  if (!/\.(?:db|sqlite3?)$/.test(path)) return false
  const start = Buffer.alloc(SqliteHeader.magic.length)
  const descriptor = openSync(path, "r")
  try {
    readSync(descriptor, start)
    return !SqliteHeader.hasMagic(start)
  } finally {
    closeSync(descriptor)
  }
}

const unlessLog = "  These steps do not apply to the file of a SqliteStorage, which is the log itself. "
  + "In that case, see \"Recover from corruption\" in the disaster recovery guide."

/** Formats the result. */
const print = ({ detail, path, state }: Examined): ReadonlyArray<string> => {
  switch (state) {
    case "intact":
      return [`Database ${path} is intact: ${detail}.`]
    case "missing":
      return [`Database ${path} is missing. If it has moved, pass its path.`]
    case "unchecked":
      return [`Database ${path} was NOT CHECKED: ${detail}`]
    case "corrupt":
      return [`CORRUPT database ${path}`, `  ${detail}`]
  }
}

/** Formats the result for a node whose log may be unable to rebuild the database. */
export const printWithSalvage = (database: Examined): ReadonlyArray<string> => [
  ...print(database),
  ...database.state !== "corrupt" || (database.index ?? 0) === 0 ? [] : [
    `  The database has applied up to entry ${database.index}. If you recover from a source that ends earlier, `
    + "keep this file: you may be able to read the missing rows from it. Check them, because any value may be wrong."
  ]
]

/**
 * Formats the result, and how to rebuild the database from an intact log. Set `mayBeLog` if the file is too corrupt to
 * identify, and could be a `SqliteStorage` log.
 */
export const printWithRebuild = (database: Examined, mayBeLog = false): ReadonlyArray<string> => [
  ...print(database),
  ...database.state === "missing" ? ["The node rebuilds a missing database when it starts."] : [],
  ...database.state !== "corrupt" ? [] : [
    "",
    "Recovery steps for the database",
    ...mayBeLog ? [unlessLog] : [],
    "  1. Run `effect-raft doctor` on the node's data directory. "
    + "If it reports a corrupt log or snapshot, follow the steps that it prints instead. "
    + "If it warns that the log ends too early, follow its advice when you reach step 3.",
    "  2. Stop the node. Move the database with its -wal and -raft-checkpoint files to another directory.",
    "  3. Run the other voters. If they are a quorum, wait until they have a leader and no lag. "
    + "In either case, start this node next. It rebuilds the database from its snapshot and its log.",
    "  4. If the new file is corrupt too, so is the snapshot: replace this member. If no member is intact, replay "
    + "the log on a verified backup (`effect-raft sql recover --help`). Restoring the backup alone loses later writes."
  ]
]

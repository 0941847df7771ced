/** What a job queue shares with the member in its process. */
import * as PackageCopies from "effect-raft/shared/PackageCopies"
import type { SqlClient } from "effect/sql"

/** Ends a quiet write: one that leaves no further job waiting. */
export const quietMark = "SELECT 'effect_raft leaves no job waiting'"

export interface MemberFeed {
  /** Reports each change of a table, and whether only quiet writes made it. Returns the function that cancels that. */
  readonly watch: (table: string, onChange: (isQuiet: boolean) => void) => () => void
}

/** The feed is on the client's `reactive` function, which the copies of a client share. */
const feeds = PackageCopies.attachment<MemberFeed>("sql/MemberFeed")

export const attach = (sql: SqlClient.SqlClient, feed: MemberFeed): void => void feeds.attach(sql.reactive, feed)

/** A remote client has none. */
export const find = (sql: SqlClient.SqlClient): MemberFeed | undefined => feeds.find(sql.reactive)

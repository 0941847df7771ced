/**
 * Decides at startup what to do with the database file, given the node's log. A file that cannot be proven to belong to
 * the log is rejected.
 */
import { Log, LogPosition, Membership } from "effect-raft/engine"
import type { Loaded } from "effect-raft/Storage"
import type { Found, OwnDatabase } from "./inspectFile.ts"
import type { Category } from "./setAside.ts"

export type Decision =
  | { readonly action: "open" }
  | { readonly action: "setAside"; readonly category: Category; readonly reason: string }
  | { readonly action: "reject"; readonly found: string; readonly advice: string }

type OwnLog = Pick<Loaded, "damaged" | "hardState" | "incarnation" | "log" | "snapshot">

/** The disk ID with which older versions marked a diverged database. It does not identify the log. */
const unknownDisk = -1

export const abandoned = "it contains commands that the log has lost"

const moveAway =
  "move the file away with its -wal and -raft-checkpoint files, and the node creates its database from its log"

const importRows = "To start a cluster with the rows of a SQLite database, run `effect-raft sql import`. A cluster " +
  "that is already in use needs them written through the SqlClient, so that all members get them"

/** Whether the log consists of a restored backup and has not been used since. */
const isRestoredBackup = ({ hardState, log, snapshot }: OwnLog): boolean =>
  log.last > 0 && log.boundary.index === log.last && snapshot?.index === log.last && hardState.votedFor === undefined

const forOtherLog = (found: OwnDatabase, own: OwnLog): Decision => {
  if (isRestoredBackup(own)) {
    return { action: "setAside", category: "orphaned", reason: "it predates the backup that was restored" }
  }
  if (found.log === unknownDisk && own.log.last > 0) {
    return { action: "setAside", category: "orphaned", reason: "an older version marked it as diverged" }
  }
  return {
    action: "reject",
    found: `another log (disk ID ${Math.abs(found.log ?? 0)}, applied up to entry ${found.position.index})`,
    advice: `This node's log is ${own.log.last === 0 ? "empty" : "a different one"}. Check the log's directory and ` +
      `that its volume is mounted. If the log was wiped or replaced on purpose, ${moveAway}`
  }
}

/**
 * Whether the node would elect itself although its log has lost the applied entry at `position`. A crash cannot cause
 * this, because a sole voter commits only entries that are durable in its own log.
 */
const wouldLoseWrites = (
  position: LogPosition.LogPosition,
  { damaged, hardState, log }: OwnLog,
  node: string
): boolean => {
  // A node that awaits repair starts no election, and must run so that an operator can recover it.
  const awaitsRepair = damaged !== undefined &&
    !LogPosition.isUpToDate(Log.lastPosition(log), { term: damaged.lastTerm, index: damaged.last })
  // A later epoch means that an operator has accepted the loss in a disaster recovery.
  const isAccepted = LogPosition.epochOf(hardState.term) > LogPosition.epochOf(position.term)
  return position.index > log.last && Membership.isSoleVoter(Log.membership(log), node) && !awaitsRepair && !isAccepted
}

const forShortLog = ({ position }: OwnDatabase, { log }: OwnLog): Decision => ({
  action: "reject",
  found: `a longer log (applied up to entry ${position.index})`,
  advice: `This node's log has lost the committed entries after ${log.last}, and lists no other voter that could ` +
    "resend them. If voters were added since that entry, replace this node. Otherwise put the missing log files " +
    "back, or keep the rows by running `effect-raft sql import` on the file and restoring the result into a new " +
    `cluster. To accept the loss instead, ${moveAway}`
})

export const decide = (found: Found, own: OwnLog, node: string): Decision => {
  if (found.kind === "nothing") return { action: "open" }
  if (found.kind === "foreign") {
    const advice = `Set \`file\` to a new path, or ${moveAway}. ${importRows}`
    return { action: "reject", found: `something else (it is ${found.what})`, advice }
  }
  const { isAdopted, isCorrupt, log, position } = found
  // Reject an adopted file without a snapshot. Some of its rows predate the log, so other members cannot get them.
  if (isAdopted && (position.index === 0 || (own.snapshot?.index ?? 0) === 0)) {
    return {
      action: "reject",
      found: "another application (an older version opened it with tables that are in no log)",
      advice: `If this is the only member, take a snapshot with the older version. Otherwise ${moveAway}. ${importRows}`
    }
  }
  if (log === null || Math.abs(log) !== own.incarnation) return forOtherLog(found, own)
  if (wouldLoseWrites(position, own, node)) return forShortLog(found, own)
  const isInLog = Log.holds(own.log, position) || position.index < own.log.boundary.index &&
      LogPosition.epochOf(position.term) === LogPosition.epochOf(own.log.boundary.term)
  if (isCorrupt || log < 0) {
    const reason = isCorrupt ? "it is corrupt" : "it had diverged, or a snapshot was replacing it"
    // Keep an adopted database as `orphaned`, because it may hold the only copy of the rows that predate its log.
    return { action: "setAside", category: isInLog && !isAdopted ? "replaced" : "orphaned", reason }
  }
  // If the log lacks the file's last command, the node waits until the committed log shows whether that entry was lost.
  return { action: "open" }
}

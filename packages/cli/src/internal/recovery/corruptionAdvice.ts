/**
 * Describes the impact of storage corruption on the cluster, and the steps to recover.
 *
 * @since 0.1.0
 */
import type { Damage, Report } from "@effect-raft/storage/Inspection"
import { existsSync } from "node:fs"
import * as FormatUnits from "../terminal/formatUnits.ts"
import { commandLine } from "../terminal/shellQuote.ts"

/**
 * The impact of corruption (`meaning`) and how to recover from it.
 *
 * @category models
 * @since 0.1.0
 */
export interface Advice {
  readonly meaning: string
  /** The recovery steps, in order. */
  readonly steps: ReadonlyArray<string>
}

/**
 * Returns advice for the most severe corruption in the report, or undefined if the storage is intact.
 *
 * @category conversions
 * @since 0.1.0
 */
export const of = (report: Report): Advice | undefined => {
  const worst = report.damage.find(({ _tag }) => _tag !== "Lost") ?? report.damage[0]
  if (worst === undefined) return report.olderSnapshotDamage === undefined ? undefined : olderSnapshot
  const others = othersOf(report)
  if (worst._tag === "Lost") return repairable(worst, report, others)
  return others === undefined ? soleVoter(worst, report) : unrepairable(worst, report, others)
}

const olderSnapshot: Advice = {
  meaning: "Only point-in-time recovery from a corrupt older snapshot is affected. The node does not read older "
    + "snapshots, and its log and current snapshot are intact.",
  steps: [
    "The snapshot needs no repair. The node deletes it once it has `snapshotsKept` newer snapshots.",
    "If `effect-raft sql recover` needs the snapshot, run it on another node, or pass an older backup with --backup.",
    "Check the disk. It may lose data again."
  ]
}

/** Names the other voters, as in "n2 and n3". Undefined if the readable log lists this node as the only voter. */
const othersOf = ({ membership: { voters }, owner }: Report): string | undefined => {
  const others = voters.filter((id) => id !== owner?.node)
  if (others.length > 0) return others.join(" and ").replace(/ and (?=.* and )/g, ", ")
  return voters.length > 0 ? undefined : "the other nodes"
}

const safetyNote = "No acknowledged command is lost as long as a majority of the members is intact."

const restore = "restore a backup: `effect-raft restore --help`"

/** A running node does not read its log or snapshot, so its state is intact. The write forces a new snapshot. */
const saveLiveState =
  "If the node still accepts writes and `effect-raft members` lists no other voter, do only this step. "
  + "Keep the node running, stop your clients, and send one write. Save the state with `effect-raft backup live.backup`, "
  + "and run `doctor` again. If the corruption remains, restore that backup into a new cluster. "
  + "If the backup fails, continue with the next step."

/** Other members may be corrupt too, so the running processes may have the only complete state. */
const saveClusterState = "If the cluster still accepts writes, send one write and save the state before you stop any "
  + "node: `effect-raft backup live.backup`. If the next steps leave no leader, that backup may have writes that the "
  + "logs have lost."

const quoted = (...words: ReadonlyArray<string>): string => `\`${commandLine("effect-raft", ...words)}\``

/** A new snapshot replaces a corrupt one. A node takes no snapshot unless it has applied a new entry. */
const renewSnapshot = ({ isSnapshotWhole, owner, snapshot }: Report): ReadonlyArray<string> =>
  owner === undefined || snapshot === undefined || isSnapshotWhole ? [] : [
    `If ${owner.node} is running, send one write and replace its snapshot: ${quoted("snapshot", owner.node)}. `
    + "Run `doctor` again, and continue only if it still prints these steps."
  ]

/** The log is fsynced before a write is acknowledged, but the database is not. The log can therefore have more rows. */
const replayLog = ({ directory, entries, snapshot }: Report): ReadonlyArray<string> => {
  const last = entries?.last ?? snapshot?.index
  if (last === undefined) return []
  const recover = quoted("sql", "recover", directory, "recovered.db", "--before", String(last + 1))
  return [
    "If there is no leader, stop the node and run `doctor` again, because the log may have grown. Unless a recovery plan "
    + `or an intact database reaches entry ${last}, rebuild the SQL database from the log: ${recover}. If that fails, add `
    + "--backup with your latest backup. If it succeeds, run `effect-raft sql import recovered.db recovered.backup` "
    + "instead of the next step."
  ]
}

/**
 * The steps that save the rows of a SQL node if `condition` holds. Its database may contain writes that the log and the
 * snapshot have lost. If the storage is unreadable, the path is a placeholder.
 */
const saveRows = (report: Report, condition: string, replay: ReadonlyArray<string> = []): ReadonlyArray<string> => {
  const { owner, stateFiles = owner === undefined ? ["DATABASE"] : [] } = report
  return stateFiles.length === 0 ? [] : [
    ...replay,
    ...stateFiles.map((file) =>
      `If ${condition}, stop the node and save its SQL rows: ${quoted("sql", "import", file, "database.backup")}. `
      + "Skip a corrupt database. With several members, use the database that has applied the most entries. After a "
      + "power failure, a database may lack the newest writes: list them with `effect-raft sql log`."
    ),
    "If an import succeeded and you have no backup of a later entry, restore the import into a new cluster "
    + "(`effect-raft restore --help`) and stop here. An import drops the state of all other services. If you need that "
    + "state, continue instead, and then copy the missing rows from the import (`effect-raft sql export --help`)."
  ]
}

const aheadOfPlan = "a SQL database has applied entries after the plan's last index"

const aloneOrAhead = `no other node is left, or ${aheadOfPlan}`

const applyPlan = "If you have a recovery plan, apply it with its survivors running: `effect-raft recover`."

const repairable = (
  { entries }: Extract<Damage, { _tag: "Lost" }>,
  report: Report,
  others: string | undefined
): Advice => {
  const loss = entries === undefined
    ? "The end of the log is lost and has not been repaired yet."
    : `This disk has lost ${FormatUnits.entries(entries)}.`
  return {
    meaning: `${loss} ${safetyNote}`,
    steps: [
      others === undefined ? saveLiveState : saveClusterState,
      "Leave the files unchanged and start the node, or restart it if it has not yet reported the corruption. "
      + "The leader will send the missing entries.",
      others === undefined
        ? "It cannot vote until then. Its readable log lists no other member, but the lost part may. Keep all members running."
        : `It cannot vote until then. Keep ${others} running, or enough of them for a quorum.`,
      "Run this command again later. If it still reports corruption, no leader has reached the node; "
      + "run `effect-raft explain` for the reason.",
      "If a majority of the members is corrupt, no leader can be elected. Start every node that can start, and plan to "
      + "recover from their remaining data: `effect-raft recover --dry-run`.",
      ...saveRows(report, aheadOfPlan),
      applyPlan,
      `Only if no node can start, ${restore}.`,
      "Consider replacing the disk. It may lose data again."
    ]
  }
}

/** The effect of each kind of corruption on the node. */
const consequences = {
  Refused: "cannot start",
  Snapshot: "will stop when it reads the corrupt data, at the latest on its next start",
  Hidden: "may start, but will stop when it reads the corrupt data"
} as const

type Unrepairable = Exclude<Damage, { _tag: "Lost" }>

/** The command that replaces this node with a new one. */
const replace = (name: string | undefined): string =>
  `\`${name === undefined ? "effect-raft replace OLD" : commandLine("effect-raft", "replace", name)} NEW HOST:PORT\``

/** Advice for a file without a readable node ID. The file could be a SQL database or a `SqliteStorage`. */
const ifDatabase =
  "If this file is the database of @effect-raft/sql (the option `file`), the log can rebuild it: stop the "
  + "node, move away the file with its -wal and -raft-checkpoint files, start the node, and skip the other steps. "
  + "Do not do this for the file of a SqliteStorage, which is the log itself."

const unrepairable = (damage: Unrepairable, report: Report, others: string): Advice => {
  const { owner } = report
  const name = owner?.node ?? "this node"
  const mayBeAlone = report.membership.voters.length === 0
  return {
    meaning: `The node ${consequences[damage._tag]}. ${safetyNote}`,
    steps: [
      ...owner === undefined && existsSync(`${damage.path}-lock`) ? [ifDatabase] : [],
      ...mayBeAlone ? [saveLiveState] : [...renewSnapshot(report), saveClusterState],
      `Keep ${others} running${mayBeAlone ? ", if there are any" : ""}. Replacing ${name} needs a quorum.`,
      "Keep a copy of this directory until the cluster is fully recovered.",
      "Start a new node with a new ID and an empty directory.",
      `Replace ${name} with it: ${replace(owner?.node)}.`,
      `Do not start ${name} on an empty directory. Its peers would ignore it, because its vote history is lost.`,
      `If too few other nodes remain for a quorum, stop ${name} and plan to recover from them: `
      + "`effect-raft recover --dry-run`.",
      ...saveRows(report, aloneOrAhead, replayLog(report)),
      applyPlan,
      `Only if no other node is left, ${restore}.`
    ]
  }
}

/** Advice for a node that may be the only voter. Unreadable later entries may have added other voters. */
const soleVoter = (damage: Unrepairable, report: Report): Advice => {
  const { directory, isSnapshotWhole, owner, snapshot } = report
  const hasSnapshot = isSnapshotWhole && snapshot !== undefined
  const save = commandLine("effect-raft", "backup", directory, "saved.backup")
  const impact = `The node ${consequences[damage._tag]}. The readable part of its log lists no other voter.`
  const outlook = hasSnapshot
    ? `its state up to entry ${snapshot.index} can be saved from this directory, but later entries may be lost`
    : "the node needs one of the steps below to recover its state"
  return {
    meaning: `${impact} If there is none, ${outlook}.`,
    steps: [
      saveLiveState,
      "Stop the node and keep a copy of this directory.",
      "Check for other members: `effect-raft status`.",
      `If one of them is the leader, replace this node with a new one: ${replace(owner?.node)}.`,
      "If only learners remain, one of them can become leader. Print the recovery plan: `effect-raft recover --dry-run`.",
      ...saveRows(report, aloneOrAhead, replayLog(report)),
      applyPlan,
      hasSnapshot
        ? `If there is no other member, save the state: ${save}`
        : "If there is no other member, find the latest backup.",
      "Restore that backup into a new cluster: `effect-raft restore --help`. A three-member cluster tolerates one corrupt disk."
    ]
  }
}

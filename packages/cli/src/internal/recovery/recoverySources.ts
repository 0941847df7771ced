/** Lists one node's recovery sources: the data from which a cluster can be recovered. */
import type { Report } from "@effect-raft/storage/Inspection"
import { Membership } from "effect-raft/engine"
import { commandLine } from "../terminal/shellQuote.ts"
import * as Table from "../terminal/table.ts"
import type { Examined } from "./examine.ts"

export interface Source {
  readonly name: string
  /** The index of the last entry that the source includes. */
  readonly last: number
  /** The term of that entry. Undefined if it is unknown. */
  readonly term?: number | undefined
  readonly keeps: "all services" | "SQL only"
  readonly command: string
  /** Set if the source, or the snapshot that it builds on, may hold a diverged state. */
  readonly mayBeDiverged?: true
}

/** The index of the last readable log entry, or of the snapshot that the log references. */
export const endOfLog = ({ entries, snapshot }: Report): number => Math.max(entries?.last ?? 0, snapshot?.index ?? 0)

const saved = "saved.backup"

const run = (...words: ReadonlyArray<string>): string => commandLine("effect-raft", ...words)

/** Marks a source that holds the node's current state, or builds on its snapshot at `index`. */
const trustOf = ({ isDiverged, suspectUpTo = 0 }: Report, index = Number.POSITIVE_INFINITY) =>
  isDiverged || index <= suspectUpTo ? { mayBeDiverged: true } as const : undefined

const backUp = (report: Report, index: number, path: string, file: string): string =>
  run(
    "backup",
    path,
    file,
    ...trustOf(report, index) ? ["--allow-diverged"] : [],
    ...path === report.directory && index < endOfLog(report) ? ["--allow-stale"] : []
  )

/** The log is a source only if the node can start on it. */
const ofLog = (report: Report, databases: ReadonlyArray<Examined>): ReadonlyArray<Source> => {
  const { damage, entries, membership, otherSnapshots = [], owner, snapshot } = report
  const isBehind = otherSnapshots.some(({ index, isOrphaned }) => !isOrphaned && index > endOfLog(report))
  const electsItself = damage.length === 0 && owner !== undefined && Membership.isSoleVoter(membership, owner.node)
  if (isBehind && electsItself) return []
  const command = electsItself && databases.some(({ index = 0 }) => index > endOfLog(report))
    ? "move the database away with its -wal and -raft-checkpoint files, and start the node"
    : run("recover")
  const term = entries?.lastTerm ?? snapshot?.term
  return damage.every(({ _tag }) => _tag === "Lost") && membership.members.length > 0
    ? [{
      name: "log",
      last: endOfLog(report),
      term,
      keeps: "all services",
      command,
      ...trustOf(report, snapshot?.index)
    }]
    : []
}

const ofSnapshots = (report: Report): ReadonlyArray<Source> => {
  const { directory, isSnapshotWhole, otherSnapshots = [], snapshot } = report
  return [...isSnapshotWhole && snapshot !== undefined ? [{ ...snapshot, path: directory }] : [], ...otherSnapshots]
    .map(({ index, path, term }) => ({
      name: "snapshot",
      last: index,
      term,
      keeps: "all services",
      command: backUp(report, index, path, saved),
      ...trustOf(report, index)
    }))
}

/** An intact SQL database is a source. */
export const ofDatabase = ({ index = 0, path, state, term }: Examined): ReadonlyArray<Source> =>
  state === "intact"
    ? [{ name: "database", last: index, term, keeps: "SQL only", command: run("sql", "import", path, saved) }]
    : []

/** A replay starts at the first entry, or from a snapshot or backup that the log continues. */
const ofReplay = (report: Report): ReadonlyArray<Source> => {
  const { directory, entries, otherSnapshots = [], stateFiles } = report
  if (entries === undefined || stateFiles === undefined) return []
  const { first, last, lastTerm: term } = entries
  const hasBase = first === 1 || report.isSnapshotWhole
  const base = hasBase
    ? undefined
    : otherSnapshots.findLast(({ index, isOrphaned }) => !isOrphaned && index >= first - 1 && index <= last)
  const backup = hasBase ? [] : ["--backup", base === undefined ? "BACKUP" : "base.backup"]
  const command = [
    ...base === undefined ? [] : [backUp(report, base.index, base.path, "base.backup")],
    run("sql", "recover", directory, "recovered.db", "--before", String(last + 1), ...backup),
    run("sql", "import", "recovered.db", saved)
  ].join(" && ")
  const name = hasBase || base !== undefined
    ? "replay"
    : `replay on this cluster's BACKUP at entry ${first - 1} or later`
  const start = first > 1 && hasBase ? report.snapshot : base
  return [{ name, last, term, keeps: "SQL only", command, ...start && trustOf(report, start.index) }]
}

/**
 * Puts the sources that may have diverged last. Otherwise sorts by term and then by last entry, as Raft compares logs.
 * Terms never decrease along a log, so a source with an unknown term gets the highest term of the sources that end at
 * or before its last entry.
 */
const ranked = (sources: ReadonlyArray<Source>): ReadonlyArray<Source> => {
  const termOf = ({ last, term }: Source) =>
    term ?? Math.max(...sources.map((each) => each.last <= last ? each.term ?? 0 : 0))
  return sources.filter(({ last }) => last > 0)
    .toSorted((one, other) =>
      Number(one.mayBeDiverged ?? 0) - Number(other.mayBeDiverged ?? 0) || termOf(other) - termOf(one) ||
      other.last - one.last
    )
}

/** Returns the sources, best first. On a tie, those that keep all services come first. A witness has none. */
export const of = (report: Report, databases: ReadonlyArray<Examined>): ReadonlyArray<Source> =>
  report.owner !== undefined && Membership.isWitness(report.membership, report.owner.node)
    ? []
    : ranked([
      ...ofLog(report, databases),
      ...ofSnapshots(report),
      ...ofReplay(report),
      ...databases.flatMap(ofDatabase).map((source) => ({ ...source, ...trustOf(report) }))
    ])

const unknownTerm = "A source with an unknown term may have acknowledged writes that a longer log or replay lacks."

const diverged = "A source that MAY BE WRONG ranks below all other sources, also those of other nodes. "
  + "If it has later entries, save it, and check it for missing writes."

/** Formats the sources as a table. */
export const print = (sources: ReadonlyArray<Source>): ReadonlyArray<string> => [
  "Recovery sources, best first",
  ...sources.length === 0 ? ["  none"] : Table.print([
    ["source", "last entry", "term", "keeps", "command"],
    ...sources.map((
      { command, keeps, last, mayBeDiverged, name, term }
    ) => [mayBeDiverged ? `${name} (MAY BE WRONG)` : name, `${last}`, `${term ?? "unknown"}`, keeps, command])
  ]),
  ...sources.some(({ term }) => term === undefined) ? [unknownTerm] : [],
  ...sources.some(({ mayBeDiverged }) => mayBeDiverged) ? [diverged] : []
]

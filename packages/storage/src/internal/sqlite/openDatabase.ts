/**
 * Opens a database and reads what is in it. Changes nothing, unless the database is new.
 *
 * Every row of the log is read and checked. The metadata tells how far the log had gone. So if a row is damaged or
 * missing, the entries before it are sound, and the extent of the loss is known.
 */
import * as Entries from "effect-raft/Entries"
import * as Recovery from "effect-raft/Recovery"
import { Foreign, type Identity, StorageError, UnsupportedFormat } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import { corruptRow, describeRow, offsetOf } from "./corruptRows.ts"
import { type Database, Databases } from "./database.ts"
import * as MetadataRows from "./metadataRows.ts"
import type { Row } from "./statements.ts"
import * as Tables from "./tables.ts"

/** Opens the database at `path` for this node, or creates it. */
export const open = Effect.fnUntraced(function*(path: string, identity: Identity, scanBytes: number) {
  const database = yield* (yield* Databases).open(path, Tables.mark)
  if ((yield* versionOf(database)) === 0) yield* create(database, identity)
  const { rows, version } = yield* metadataIn(database)
  const facts = yield* decodeMetadata(database, rows)
  const { owner } = facts
  if (owner.cluster !== identity.cluster || owner.node !== identity.node) {
    const offset = yield* offsetOf(database, "facts", rows.find((row) => row["name"] === "owner"))
    const reason = new Foreign({ path, offset, expected: whose(identity), found: whose(owner) })
    return yield* new StorageError({ reason })
  }
  const { isSound, state } = yield* stateIn(database, facts, scanBytes)
  const newest = yield* newestSnapshotIn(database, state)
  yield* database.makeDurable(!isSound)
  return {
    database,
    newest,
    incarnation: owner.incarnation,
    isSound,
    state,
    version,
    alarms: MetadataRows.alarmsIn(rows)
  }
})

const whose = ({ cluster, node }: Identity) => `node ${node} of cluster ${cluster}`

const versionOf = (database: Database) =>
  Effect.map(database.run("open", [Tables.findVersion]), ([rows = []]) => Number(rows[0]?.["user_version"]))

const create = (database: Database, identity: Identity) => {
  const state = { recovered: Recovery.fresh, damaged: undefined, number: 0 }
  const facts = [MetadataRows.owner(identity), MetadataRows.progress(state), MetadataRows.beginning(state)]
  return database.run("create", [...Tables.create, ...facts])
}

/** Reads the metadata and the version of the format, after checking that. */
export const metadataIn = Effect.fnUntraced(function*(database: Database) {
  const version = yield* versionOf(database)
  if (version !== Tables.versions.plain && version !== Tables.versions.withFormat) {
    const reason = new UnsupportedFormat({ path: database.path, offset: Tables.versionOffset, version })
    return yield* new StorageError({ reason })
  }
  const [rows = []] = yield* database.run("open", [Tables.findFacts])
  return { rows, version }
})

export const decodeMetadata = Effect.fnUntraced(function*(database: Database, rows: ReadonlyArray<Row>) {
  return MetadataRows.decode(rows) ??
    (yield* corruptRow(database, "facts", rows[0], "the metadata of the node is damaged"))
})

/** Returns the state with which the node continues, and whether the whole log is sound. */
export const stateIn = Effect.fnUntraced(
  function*(database: Database, facts: MetadataRows.Metadata, scanBytes: number) {
    const { reach, state: start } = facts
    const { damage, recovered } = yield* readLog(database, start.recovered, reach.last, scanBytes)
    const damaged = damage === undefined ? start.damaged : { ...Recovery.farther(start.damaged, reach), found: damage }
    const state: MetadataRows.State = { ...start, damaged, recovered: afterDamage(recovered, damaged) }
    return { isSound: damage === undefined, state }
  }
)

/** Returns the largest number of a snapshot, after checking the size of the current one. */
export const newestSnapshotIn = Effect.fnUntraced(
  function*(database: Database, { number, recovered }: MetadataRows.State) {
    const [sizes = []] = yield* database.run("open", [Tables.measureBlocks(number)])
    const { newest, size } = sizes[0] ?? {}
    const { index, size: expected } = recovered.snapshot ?? { index: 0, size: 0 }
    if (size === expected && typeof newest === "number") return newest
    const detail = `the snapshot at ${index} has ${size} bytes instead of ${expected}`
    return yield* corruptRow(database, "blocks", undefined, detail)
  }
)

/** Reads all entries after the boundary, up to `last` or to the first damaged one. */
const readLog = Effect.fnUntraced(function*(
  database: Database,
  start: MetadataRows.State["recovered"],
  last: number,
  scanBytes: number
) {
  let recovered = start
  while (recovered.log.last < last) {
    const from = recovered.log.last + 1
    const [rows = []] = yield* database.run("open", [Tables.findEntries(from, last, scanBytes)])
    for (const row of rows) {
      const next = recovered.log.last + 1
      const entries = entriesFrom(row, next, last)
      const misfit = entries && Recovery.misfit(recovered, { ...nothing, entries })
      if (entries === undefined || misfit !== undefined) {
        const detail = misfit ?? `the entries from ${next} on are damaged`
        return { recovered, damage: yield* describeRow(database, "entries", row, detail) }
      }
      recovered = Recovery.after(recovered, { ...nothing, entries })
    }
    if (rows.length === 0) {
      const damage = yield* describeRow(database, "entries", undefined, `the entries from ${from} on are missing`)
      return { recovered, damage }
    }
  }
  return { recovered, damage: undefined }
})

const nothing = { hardState: undefined, truncateAfter: undefined, entries: undefined, boundary: undefined }

/**
 * Returns those entries of a row that are between `from` and `to`. Undefined if the row is damaged or does not contain
 * `from`.
 */
export const entriesFrom = (row: Row, from: number, to: number): Entries.Entries | undefined => {
  const slab = Tables.entriesIn(row)
  return slab !== undefined && slab.first <= from && Entries.last(slab) >= from
    ? Entries.slice(slab, from, Math.min(to, Entries.last(slab)))
    : undefined
}

/** Returns the state with which a node continues after it lost a part of its log. */
const afterDamage = (
  recovered: MetadataRows.State["recovered"],
  damaged: MetadataRows.State["damaged"]
): MetadataRows.State["recovered"] =>
  damaged === undefined ? recovered : Recovery.damaged(Recovery.beginAfterSnapshot(recovered), damaged)

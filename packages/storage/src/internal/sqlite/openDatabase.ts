/**
 * Opens a database and recovers its state. Changes nothing unless the database is new.
 *
 * Every log row is read and verified. If a row is corrupt or missing, the node keeps the entries before that row. The
 * metadata stores the last log index, which shows how many entries were lost.
 */
import * as Entries from "effect-raft/Entries"
import * as Recovery from "effect-raft/Recovery"
import { type Identity, StorageError, UnsupportedFormat } from "effect-raft/Storage"
import * as Effect from "effect/Effect"
import * as OwnerMismatch from "../ownerMismatch.ts"
import { corruptRow, describeRow, offsetOf } from "./corruptRows.ts"
import { type Database, Databases } from "./database.ts"
import * as MetadataRows from "./metadataRows.ts"
import type { Row } from "./statements.ts"
import * as Tables from "./tables.ts"

/** Opens the database at `path` for this node, or creates it. */
export const open = Effect.fnUntraced(function*(path: string, identity: Identity, scanBytes: number) {
  const database = yield* (yield* Databases).open(path, Tables.applicationId)
  if ((yield* versionOf(database)) === 0) yield* create(database, identity)
  const { rows, version } = yield* metadataIn(database)
  const metadata = yield* decodeMetadata(database, rows)
  const { owner } = metadata
  if (owner.cluster !== identity.cluster || owner.node !== identity.node) {
    const offset = yield* offsetOf(database, "facts", rows.find((row) => row["name"] === "owner"))
    return yield* OwnerMismatch.errorOf(path, offset, identity, owner)
  }
  const { isIntact, state } = yield* stateIn(database, metadata, scanBytes)
  const newest = yield* newestSnapshotIn(database, state)
  yield* database.makeDurable(!isIntact)
  return {
    database,
    newest,
    incarnation: owner.incarnation,
    isIntact,
    state,
    version,
    alarms: MetadataRows.alarmsIn(rows)
  }
})

const versionOf = (database: Database) =>
  Effect.map(database.run("open", [Tables.findVersion]), ([rows = []]) => Number(rows[0]?.["user_version"]))

const create = (database: Database, identity: Identity) => {
  const state = { recovered: Recovery.fresh, damaged: undefined, number: 0 }
  const metadata = [MetadataRows.owner(identity), MetadataRows.progress(state), MetadataRows.beginning(state)]
  return database.run("create", [...Tables.create, ...metadata])
}

/** Validates the format version, and returns it with the metadata rows. */
export const metadataIn = Effect.fnUntraced(function*(database: Database) {
  const version = yield* versionOf(database)
  if (!Tables.versions.isSupported(version)) {
    const reason = new UnsupportedFormat({ path: database.path, offset: Tables.versionOffset, version })
    return yield* new StorageError({ reason })
  }
  const [rows = []] = yield* database.run("open", [Tables.findFacts])
  return { rows, version }
})

export const decodeMetadata = Effect.fnUntraced(function*(database: Database, rows: ReadonlyArray<Row>) {
  return MetadataRows.decode(rows) ??
    (yield* corruptRow(database, "facts", rows[0], "the node's metadata is corrupt"))
})

/** Returns the state that the node starts from, and whether the whole log is intact. */
export const stateIn = Effect.fnUntraced(
  function*(database: Database, metadata: MetadataRows.Metadata, scanBytes: number) {
    const { reach, state: start } = metadata
    const { damage, recovered } = yield* readLog(database, start.recovered, reach.last, scanBytes)
    const damaged = damage === undefined ? start.damaged : { ...Recovery.farther(start.damaged, reach), found: damage }
    const state: MetadataRows.State = { ...start, damaged, recovered: afterDamage(recovered, damaged) }
    return { isIntact: damage === undefined, state }
  }
)

/** Verifies the size of the current snapshot, and returns the highest snapshot ID. */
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

/** Reads the entries after the compaction boundary, up to `last` or the first corrupt entry. */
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
      const misfit = entries && Recovery.misfit(recovered, { ...emptyWrite, entries })
      if (entries === undefined || misfit !== undefined) {
        const detail = misfit ?? `entries starting at ${next} are corrupt`
        return { recovered, damage: yield* describeRow(database, "entries", row, detail) }
      }
      recovered = Recovery.after(recovered, { ...emptyWrite, entries })
    }
    if (rows.length === 0) {
      const damage = yield* describeRow(database, "entries", undefined, `entries starting at ${from} are missing`)
      return { recovered, damage }
    }
  }
  return { recovered, damage: undefined }
})

const emptyWrite = { hardState: undefined, truncateAfter: undefined, entries: undefined, boundary: undefined }

/** Returns the row's entries between `from` and `to`. Undefined if the row is corrupt or does not contain `from`. */
export const entriesFrom = (row: Row, from: number, to: number): Entries.Entries | undefined => {
  const slab = Tables.entriesIn(row)
  return slab !== undefined && slab.first <= from && Entries.last(slab) >= from
    ? Entries.slice(slab, from, Math.min(to, Entries.last(slab)))
    : undefined
}

/** Returns the state that a node starts from after losing part of its log. */
const afterDamage = (
  recovered: MetadataRows.State["recovered"],
  damaged: MetadataRows.State["damaged"]
): MetadataRows.State["recovered"] =>
  damaged === undefined ? recovered : Recovery.damaged(Recovery.beginAfterSnapshot(recovered), damaged)

/**
 * An open storage in a database.
 *
 * Each batch of writes is one transaction. Only its result is written, not each step. The session's state changes after
 * the transaction is durable. Reads during a transaction run after it.
 */
import type { LogPosition } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import * as Recovery from "effect-raft/Recovery"
import type { Identity, StorageError, StorageWrite } from "effect-raft/Storage"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import { failed } from "../disk/file.ts"
import type * as Lifecycle from "../lifecycle.ts"
import { corruptRow } from "./corruptRows.ts"
import type { Database, Statement } from "./database.ts"
import type { State } from "./metadataRows.ts"
import * as MetadataRows from "./metadataRows.ts"
import * as OpenDatabase from "./openDatabase.ts"
import { type Current, SnapshotBlocks } from "./snapshotBlocks.ts"
import type { Row } from "./statements.ts"
import * as Tables from "./tables.ts"

type Index = LogPosition.Index

interface OpenStorage {
  readonly database: Database
  readonly snapshots: SnapshotBlocks
  readonly scope: Scope.Scope
  readonly sweeping: Semaphore.Semaphore
  state: State
  /** The version of the format. */
  version: number
  /** Whether the database contains only sound entries. If not, the first write removes the others. */
  isSound: boolean
  /** The number of writes that have removed entries, and whether one of them is running. */
  cuts: number
  isCutting: boolean
}

/** Opens the database and recovers what earlier sessions made durable. */
export const open = Effect.fnUntraced(function*(path: string, identity: Identity, scanBytes: number) {
  const opening = yield* OpenDatabase.open(path, identity, scanBytes)
  const { alarms, database, incarnation, isSound, newest, state, version } = opening
  const { damaged, number, recovered, since } = state
  const session: OpenStorage = {
    database,
    snapshots: new SnapshotBlocks(database, newest, recovered.snapshot && { snapshot: recovered.snapshot, number }),
    scope: yield* Effect.scope,
    sweeping: yield* Semaphore.make(1),
    state,
    version,
    isSound,
    cuts: 0,
    isCutting: false
  }
  // A damaged database stays unchanged until the first write.
  if (isSound) yield* removeUnused(session)
  const opened: Lifecycle.Session = {
    loaded: {
      ...recovered,
      incarnation,
      ...(damaged && { damaged }),
      ...(alarms !== undefined && { alarms }),
      ...(since !== undefined && { snapshotAge: (yield* Clock.currentTimeMillis) - since })
    },
    file: () => database,
    write: (writes) => write(session, writes),
    read: (from, to, maxBytes) => read(session, from, to, maxBytes),
    takeSnapshot: (index, bytes) => Effect.onExit(session.snapshots.take(index, bytes), () => removeUnused(session)),
    readSnapshot: (snapshot, offset, length) => session.snapshots.read(snapshot, offset, length),
    keepAlarms: (text) => Effect.asVoid(database.run("keep alarms", [MetadataRows.alarms(text)]))
  }
  return opened
})

/** The combined effect of a batch of writes. */
interface BatchResult {
  readonly recovered: State["recovered"]
  /** The last of the old entries that remains. */
  readonly kept: Index
  readonly added: ReadonlyArray<Entries.Entries>
}

/** Applies the writes in order. A write that does not fit is a programming error. */
const applyAll = (before: State["recovered"], writes: ReadonlyArray<StorageWrite>): BatchResult => {
  let recovered = before
  let kept = before.log.last
  let added: ReadonlyArray<Entries.Entries> = []
  for (const write of writes) {
    const misfit = Recovery.misfit(recovered, write)
    if (misfit !== undefined) throw new Error(misfit)
    recovered = Recovery.after(recovered, write)
    const { entries, truncateAfter } = write
    if (truncateAfter !== undefined) {
      kept = Math.min(kept, truncateAfter)
      added = added.filter(({ first }) => first <= truncateAfter)
        .map((each) => Entries.slice(each, each.first, Math.min(truncateAfter, Entries.last(each))))
    }
    if (entries !== undefined) added = [...added, entries]
  }
  return { recovered, kept, added }
}

/** Whether the storage contains a membership with a format. */
const hasFormat = ({ log, snapshot }: State["recovered"]): boolean =>
  [log.boundary, ...(snapshot === undefined ? [] : [snapshot]), ...log.memberships]
    .some(({ membership }) => membership.format !== undefined)

const write = (session: OpenStorage, writes: ReadonlyArray<StorageWrite>): Effect.Effect<void, StorageError> =>
  Effect.gen(function*() {
    const { database, isSound, snapshots, state: before } = session
    const { added, kept, recovered } = applyAll(before.recovered, writes)
    const statements: Array<Statement> = []
    if (kept < before.recovered.log.last || !isSound) statements.push(Tables.dropEntriesAfter(kept))
    for (const entries of added) statements.push(...Tables.addEntries(entries))
    let counting: Current | undefined
    for (const { chunk, snapshot } of writes) {
      if (chunk !== undefined) statements.push(...snapshots.receive(chunk))
      if (snapshot === undefined) continue
      const claimed = snapshots.prepareCurrent(snapshot)
      if (claimed === undefined) {
        const detail = `the snapshot at ${snapshot.index} was neither taken nor received`
        return yield* corruptRow(database, "blocks", undefined, detail)
      }
      statements.push(...claimed.rest)
      counting = claimed
    }
    const damaged = writes.some(({ isRepaired }) => isRepaired === true) ? undefined : before.damaged
    const { number, since } = counting === undefined
      ? before
      : { number: counting.number, since: yield* Clock.currentTimeMillis }
    const state: State = { recovered, damaged, number, since }
    const isMoved = recovered.log.boundary !== before.recovered.log.boundary || counting !== undefined
    if (isMoved || damaged !== before.damaged || !isSound) statements.push(MetadataRows.beginning(state))
    const version = hasFormat(recovered) ? Tables.versions.withFormat : session.version
    if (version > session.version) statements.push(Tables.putVersion(version))
    session.isCutting = isMoved || kept < before.recovered.log.last
    if (session.isCutting) session.cuts++
    yield* database.run("write", [...statements, MetadataRows.progress(state)])
    session.isCutting = false
    session.state = state
    session.version = Math.max(version, session.version)
    session.isSound = true
    if (counting !== undefined) snapshots.makeCurrent(counting)
    if (isMoved || writes.some(({ chunk }) => chunk?.offset === 0)) yield* removeUnused(session)
  })

/**
 * Deletes unused rows in small transactions in the background, because one large transaction would delay the log. If
 * the storage closes before this ends, the next `open` continues it.
 */
const removeUnused = ({ database, scope, snapshots, state, sweeping }: OpenStorage): Effect.Effect<void> => {
  const some = Effect.suspend(() =>
    database.run("sweep", [
      Tables.sweepEntries(state.recovered.log.boundary.index),
      Tables.sweepBlocks(snapshots.numbers)
    ])
  )
  return some.pipe(
    Effect.repeat({ while: (gone) => gone.some((rows) => rows.length > 0) }),
    sweeping.withPermit,
    // If this fails, the next write reports the error.
    Effect.ignore,
    Effect.forkIn(scope),
    Effect.asVoid
  )
}

const read = Effect.fnUntraced(function*(session: OpenStorage, from: Index, to: Index, maxBytes: number) {
  const { cuts, database, isCutting, state } = session
  const { boundary, last } = state.recovered.log
  const notThere = failed("read", database.path, new Error(`not all of the entries ${from} to ${to} are there`))
  if (from <= boundary.index || from > to || to > last) return yield* notThere
  // If a row was truncated, fewer of its bytes count than were read. Then more rows may be needed.
  for (let wanted = maxBytes, before = 0;; wanted = 2 * wanted + Tables.slabBytes) {
    const [rows = []] = yield* database.run("read", [Tables.findEntries(from, to, wanted)])
    const entries = entriesOf(rows, from, to)
    if (entries === undefined) {
      // A write may have removed the entries after the read began. This is no damage.
      if (isCutting || session.cuts > cuts) return yield* notThere
      return yield* corruptRow(database, "entries", rows[0], `entries from ${from} on are damaged`)
    }
    const isEnough = Entries.last(entries) === to || entries.bytes.length > maxBytes || rows.length === before
    if (isEnough) return Entries.within(entries, maxBytes)
    before = rows.length
  }
})

/** Joins the entries of consecutive rows. Undefined if one is damaged or missing. */
const entriesOf = (rows: ReadonlyArray<Row>, from: Index, to: Index): Entries.Entries | undefined => {
  const pieces: Array<Entries.Entries> = []
  let next = from
  for (const row of rows) {
    const piece = OpenDatabase.entriesFrom(row, next, to)
    if (piece === undefined) return undefined
    pieces.push(piece)
    next = Entries.last(piece) + 1
  }
  const [head, ...rest] = pieces
  return head && Entries.concat([head, ...rest])
}

/**
 * Backups of a cluster. A backup is a file with the newest snapshot of one node.
 *
 * A snapshot contains only committed commands, so a backup never contains a command that was reported as failed. To get
 * everything that was acknowledged so far, do a linearizable read on the node, take a snapshot there, and pass its
 * index as `atLeast`. The node may be running: a backup only reads its directory and ignores its lock.
 *
 * @since 0.1.0
 */
import type { Log } from "effect-raft/engine"
import { type Identity, snapshotBytes, type StorageError } from "effect-raft/Storage"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { dirname, resolve } from "node:path"
import { crc32 } from "node:zlib"
import { NotAStorage } from "./Inspection.ts"
import * as BackupFormat from "./internal/backup/backupFormat.ts"
import { Disk } from "./internal/disk/disk.ts"
import { failed, writeAll } from "./internal/disk/file.ts"
import * as Inspect from "./internal/inspection/inspect.ts"

/**
 * Why a backup cannot be made or used. Nothing was left behind.
 *
 * - `NoSnapshot`: the node has not taken a snapshot yet. `Raft.snapshot` takes one.
 * - `TooOld`: the node's snapshot ends before the entry `atLeast`.
 * - `NoState`: the node is a witness, which has no state.
 * - `Exists`: a file of that name exists already.
 * - `Damaged`: the file is damaged, or is no backup.
 *
 * @category errors
 * @since 0.1.0
 */
export class BackupError extends Schema.TaggedError<BackupError>()("BackupError", {
  reason: Schema.Literals(["NoSnapshot", "TooOld", "NoState", "Exists", "Damaged"]),
  path: Schema.String,
  detail: Schema.String
}) {
  override get message() {
    return `${this.path}: ${this.detail}`
  }
}

/**
 * The description in the first line of a backup.
 *
 * @category models
 * @since 0.1.0
 */
export type Description = typeof BackupFormat.Description.Type

/**
 * @category models
 * @since 0.1.0
 */
export interface Options {
  /** The directory of the node, or its database. */
  readonly directory: string
  /** The file to write. It gets this name only when it is complete and durable. */
  readonly file: string
  /** The index of an entry that the backup must contain: the result of `Raft.snapshot`. */
  readonly atLeast?: number | undefined
}

/**
 * A snapshot of a node on another machine.
 *
 * @category models
 * @since 0.1.0
 */
export interface RemoteSnapshot<E> {
  readonly cluster: string
  readonly node: string
  readonly snapshot: Log.Snapshot
  readonly bytes: Stream.Stream<Uint8Array, E>
}

/**
 * The result of a backup.
 *
 * @category models
 * @since 0.1.0
 */
export interface Made {
  readonly description: Description
  /**
   * How many entries of the node's log come after the snapshot. The backup does not contain them, because some of them
   * may not be committed.
   */
  readonly entriesBehind: number
}

/**
 * A backup as bytes, for instance for a pipe.
 *
 * @category models
 * @since 0.1.0
 */
export interface Reading<E = StorageError> extends Made {
  /** Every block is checked on the way. If one is damaged, the stream fails, and what came before is no backup. */
  readonly bytes: Stream.Stream<Uint8Array, E>
}

/**
 * Reads the current snapshot of a node as a backup, until the scope closes. Fails with `StorageError` if the snapshot
 * is damaged. Damage to the log behind it does not matter.
 *
 * @category constructors
 * @since 0.1.0
 */
export const read = Effect.fnUntraced(function*({ atLeast = 0, directory }: Pick<Options, "atLeast" | "directory">) {
  const path = resolve(directory)
  const { owner, recovered: { log, snapshot }, refusals, snapshots } = yield* Inspect.inspect(path)
  if (owner === undefined || snapshots === undefined) {
    return yield* refusals.at(-1) ?? new NotAStorage({ path, detail: "it is unknown which node it belongs to" })
  }
  if (snapshot === undefined) return yield* refuse("NoSnapshot", path, "the node has taken no snapshot yet")
  if (snapshot.index < atLeast) {
    const detail = `its newest snapshot ends with entry ${snapshot.index}, and entry ${atLeast} must be in it`
    return yield* refuse("TooOld", path, detail)
  }
  const { bytes, description } = yield* withHead(path, owner, snapshot, snapshotBytes(snapshots, snapshot))
  const reading: Reading = { description, entriesBehind: Math.max(0, log.last - snapshot.index), bytes }
  return reading
})

type Owner = Pick<Identity, "cluster" | "node">

/** Puts the description of a snapshot before its bytes. */
const withHead = Effect.fnUntraced(function*<E>(
  path: string,
  owner: Owner,
  snapshot: Log.Snapshot,
  bytes: Stream.Stream<Uint8Array, E>
) {
  if (snapshot.size === 0) return yield* refuse("NoState", path, "the node's snapshot contains no state")
  const description = yield* descriptionOf(owner, snapshot)
  const head = BackupFormat.encodeHead(description)
  if (head === undefined) return yield* failed("read", path, new Error("the names of the members are too long"))
  return { description, bytes: Stream.concat(Stream.succeed(head), bytes) }
})

/**
 * Makes a backup of a snapshot that comes over the network, as from `readSnapshot` of `Operator`. The stream fails with
 * `Damaged` at its end if the bytes are not those of the snapshot.
 *
 * @category constructors
 * @since 0.1.0
 */
export const receive = Effect.fnUntraced(function*<E>(
  { bytes, cluster, node, snapshot }: RemoteSnapshot<E>
) {
  const checked = Stream.suspend(() => {
    let checksum = 0
    const counted = Stream.tap(bytes, (piece) => Effect.sync(() => void (checksum = crc32(piece, checksum))))
    const end = Stream.suspend(() =>
      checksum === snapshot.checksum
        ? Stream.empty
        : Stream.fail(refuse("Damaged", node, "what has arrived is not its snapshot"))
    )
    return Stream.concat(counted, end)
  })
  const reading: Reading<E | BackupError> = {
    entriesBehind: 0,
    ...(yield* withHead(node, { cluster, node }, snapshot, checked))
  }
  return reading
})

/**
 * Writes a backup to a file, which must not exist. The file appears when it is complete, durable and checked.
 *
 * @category combinators
 * @since 0.1.0
 */
export const save = Effect.fnUntraced(function*<E>({ bytes, description, entriesBehind }: Reading<E>, file: string) {
  const path = resolve(file)
  yield* assertNew(path)
  yield* write(path, bytes)
  const made: Made = { description, entriesBehind }
  return made
})

const assertNew = Effect.fnUntraced(function*(path: string) {
  if (yield* (yield* Disk).exists(path)) return yield* refuse("Exists", path, "the file exists already")
})

/**
 * Copies the current snapshot of a node into a file. Fails like `read`, and if the file exists. The file appears when
 * it is complete and durable.
 *
 * @category constructors
 * @since 0.1.0
 */
export const make = (options: Options): Effect.Effect<Made, BackupError | NotAStorage | StorageError> =>
  Effect.scoped(Effect.gen(function*() {
    yield* assertNew(resolve(options.file))
    return yield* save(yield* read(options), options.file)
  }))

const refuse = (reason: BackupError["reason"], path: string, detail: string) =>
  new BackupError({ reason, path, detail })

const descriptionOf = Effect.fnUntraced(function*({ cluster, node }: Owner, snapshot: Log.Snapshot) {
  const { checksum, index, membership: { format, members, voters }, size, term } = snapshot
  const madeAt = DateTime.formatIso(yield* DateTime.now)
  const description: Description = {
    cluster,
    node,
    madeAt,
    index,
    term,
    members: members.map(({ address, id }) => ({ id, address })),
    voters,
    size,
    checksum,
    ...(format !== undefined && { clusterFormat: 1 })
  }
  return description
})

/** How many bytes are written between two syncs. One sync at the end would delay a node on the same disk. */
const syncBytes = 16 * 1024 * 1024

/** Writes the file under another name until it is complete, and was read again. */
const write = Effect.fnUntraced(function*<E>(path: string, bytes: Stream.Stream<Uint8Array, E>) {
  const disk = yield* Disk
  const draft = `${path}.draft`
  const copying = Effect.scoped(Effect.gen(function*() {
    const file = yield* disk.open(draft, "empty")
    let end = 0
    let synced = 0
    yield* Stream.runForEach(bytes, (piece) =>
      Effect.gen(function*() {
        yield* writeAll(file, [piece], end)
        end += piece.length
        if (end - synced < syncBytes) return
        yield* file.syncData
        synced = end
      }))
    yield* file.sync
  }))
  const checking = Effect.scoped(open(draft))
  const naming = copying.pipe(Effect.andThen(checking), Effect.andThen(disk.rename(draft, path)))
  yield* Effect.onError(naming, () => Effect.ignore(disk.remove(draft)))
  yield* disk.syncDirectory(dirname(path))
})

/**
 * A backup whose checksum is right.
 *
 * @category models
 * @since 0.1.0
 */
export interface Backup {
  readonly description: Description
  readonly bytes: Stream.Stream<Uint8Array, StorageError>
}

const openHead = Effect.fnUntraced(function*(path: string) {
  const file = yield* (yield* Disk).open(resolve(path), "read")
  const head = yield* BackupFormat.readHead(file)
  if (typeof head === "string") return yield* refuse("Damaged", file.path, head)
  return { file, ...head }
})

/**
 * Reads the description of a backup, and checks nothing else.
 *
 * @category constructors
 * @since 0.1.0
 */
export const describe = (path: string): Effect.Effect<Description, BackupError | StorageError> =>
  Effect.scoped(Effect.map(openHead(path), ({ description }) => description))

/**
 * Opens a backup after reading and checking all of it. The scope closes the file.
 *
 * @category constructors
 * @since 0.1.0
 */
export const open = Effect.fnUntraced(function*(path: string) {
  const { description, file, start } = yield* openHead(path)
  const size = (yield* file.size) - start
  if (size !== description.size) {
    return yield* refuse("Damaged", file.path, `it contains ${size} bytes of state instead of ${description.size}`)
  }
  const bytes = BackupFormat.stream(file, start)
  const checksum = yield* Stream.runFold(bytes, () => 0, (sum, piece) => crc32(piece, sum))
  if (checksum !== description.checksum) return yield* refuse("Damaged", file.path, "its checksum is wrong")
  const backup: Backup = { description, bytes }
  return backup
})

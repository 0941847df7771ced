/**
 * Makes a new cluster from a backup of another one.
 *
 * Each member gets a storage with the backup's snapshot and the membership of the new cluster. Nodes start on it as
 * usual and elect a leader.
 *
 * The new cluster needs another name, so that nodes of the old cluster cannot join it. All its members must be restored
 * from the same backup, or their states would differ. Therefore the membership contains a number for the disk of each
 * member, which is computed from the backup, the new members, and a number drawn for this restoration. The others
 * ignore a node that was restored from another backup, or a second time.
 *
 * @since 0.1.0
 */
import { type Log, Membership } from "effect-raft/engine"
import { Storage, type StorageError } from "effect-raft/Storage"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { createHash } from "node:crypto"
import { resolve } from "node:path"
import type { Backup, Description } from "./Backup.ts"
import * as FileStorage from "./FileStorage.ts"
import * as InterruptedRestore from "./internal/backup/interruptedRestore.ts"
import * as RestoreTarget from "./internal/backup/restoreTarget.ts"
import * as SqliteStorage from "./SqliteStorage.ts"

/**
 * Why nothing was restored. Nothing was changed.
 *
 * - `SameCluster`: the new name is the name of the old cluster, or cannot be the name of a cluster.
 * - `Members`: the list of members is invalid.
 * - `NotEmpty`: the storage was used before, or the directory is not empty.
 *
 * @category errors
 * @since 0.1.0
 */
export class RestorationError extends Schema.TaggedError<RestorationError>()("RestorationError", {
  reason: Schema.Literals(["SameCluster", "Members", "NotEmpty"]),
  detail: Schema.String
}) {
  override get message() {
    return this.detail
  }
}

/**
 * The new cluster.
 *
 * @category models
 * @since 0.1.0
 */
export interface Cluster {
  /** Its name, which must differ from the old cluster's name. */
  readonly name: string
  /** All members. Each of them votes. */
  readonly members: ReadonlyArray<{ readonly id: string; readonly address: string }>
  /** A random number, drawn once for the restoration and the same for all members. */
  readonly restoration: number
}

/**
 * The contents of one member's new storage.
 *
 * @category models
 * @since 0.1.0
 */
export interface Plan {
  readonly cluster: string
  readonly node: string
  /** The number by which the other members identify this disk. */
  readonly incarnation: number
  readonly snapshot: Log.Snapshot
}

/**
 * Computes what `node` will start with, or why it cannot. Changes nothing, so it is also the dry run.
 *
 * @category constructors
 * @since 0.1.0
 */
export const plan = (
  description: Description,
  { members, name, restoration }: Cluster,
  node: string
): Effect.Effect<Plan, RestorationError> => {
  const refuse = (reason: RestorationError["reason"], detail: string) =>
    Effect.fail(new RestorationError({ reason, detail }))
  const fault = nameFault("the cluster", name)
  if (fault !== undefined) return refuse("SameCluster", fault)
  if (name === description.cluster) {
    const detail =
      `the backup is of cluster ${name}: a new one needs a name of its own, or the two would talk to each other`
    return refuse("SameCluster", detail)
  }
  const ids = members.map(({ id }) => id)
  if (new Set(ids).size !== ids.length) return refuse("Members", "two members have the same id")
  const odd = ids.map((id) => nameFault("a member", id)).find((fault) => fault !== undefined)
  if (odd !== undefined) return refuse("Members", odd)
  if (!ids.includes(node)) return refuse("Members", `${node} is none of the members`)

  const founding = Membership.make(members.map(({ address, id }) => ({ id, address })))
  const { checksum, clusterFormat, index, size, term } = description
  const facts = [restoration, name, founding.members, index, term, size, checksum]
  const incarnationOf = (id: string) => numberOf(JSON.stringify([id, ...facts]))
  // The origins 0 and 1 stand for clusters without one.
  const cluster = clusterFormat && { format: clusterFormat, origin: 1 + numberOf(JSON.stringify(facts)) }
  const membership = { ...Membership.record(founding, incarnationOf), ...cluster }
  const snapshot: Log.Snapshot = { index, term, membership, size, checksum }
  return Effect.succeed({ cluster: name, node, incarnation: incarnationOf(node), snapshot })
}

/** The longest name that nodes tell each other, in bytes. */
const maxNameBytes = 255

/** Why a node with this name could not start. */
const nameFault = (what: string, name: string): string | undefined => {
  const size = Buffer.byteLength(name)
  if (size === 0 || size > maxNameBytes) {
    return `the name of ${what} has ${size} bytes, but must have 1 to ${maxNameBytes}`
  }
  return name.isWellFormed() ? undefined : `the name of ${what} is not Unicode`
}

/** A number from 1 to 2^52, computed from `text` by a cryptographic hash. */
const numberOf = (text: string): number =>
  1 + Number(createHash("sha256").update(text).digest().readBigUInt64LE() >> 12n)

const nothing = { hardState: undefined, truncateAfter: undefined, entries: undefined, boundary: undefined }

/** Stores the snapshot. Until it is current, the storage contains an interrupted restoration. */
const store = Effect.fnUntraced(function*({ bytes }: Backup, { cluster, incarnation, node, snapshot }: Plan) {
  const storage = yield* Storage
  const { hardState, log } = yield* storage.open({ cluster, node, incarnation })
  if (hardState.term > 0 || log.last > 0 || log.boundary.membership.members.length > 0) {
    return yield* new RestorationError({ reason: "NotEmpty", detail: `the storage of ${node} has been used` })
  }
  // With the format of the new cluster, so that the storage need not begin again in another version of its files.
  const { format } = snapshot.membership
  const membership = { ...InterruptedRestore.membership, ...(format !== undefined && { format }) }
  yield* storage.write([{ ...nothing, boundary: { index: 0, term: 0, membership } }])
  yield* storage.takeSnapshot(snapshot.index, bytes)
})

/** Makes the stored snapshot current. */
const finish = Effect.fnUntraced(function*({ snapshot }: Plan) {
  const { index, membership, term } = snapshot
  const storage = yield* Storage
  // No member votes in the snapshot's term any more: the first leader has a later one.
  const hardState = { term, votedFor: undefined }
  yield* storage.write([{ ...nothing, hardState, boundary: { index, term, membership }, snapshot }])
})

/**
 * Writes the plan to a new storage, which must be closed afterwards. If this is interrupted, a node on that storage
 * waits for a leader.
 *
 * @category combinators
 * @since 0.1.0
 */
export const carryOut = (
  backup: Backup,
  plan: Plan
): Effect.Effect<void, RestorationError | StorageError, Storage> => Effect.andThen(store(backup, plan), finish(plan))

/**
 * Fails with `NotEmpty` if the directory exists and contains anything else than an interrupted restoration.
 *
 * @category guards
 * @since 0.1.0
 */
export const assertEmpty = Effect.fnUntraced(function*(directory: string) {
  const path = resolve(directory)
  const names = yield* RestoreTarget.namesIn(path)
  const stray = RestoreTarget.strayAmong(names)
  if (names.length === 0 || (stray === undefined && (yield* RestoreTarget.isInterrupted(path)))) return
  const found = stray ?? names[0]
  return yield* new RestorationError({ reason: "NotEmpty", detail: `${path} is not empty: it contains ${found}` })
})

/**
 * The storage to use: `FileStorage`, or `SqliteStorage` with the database `node.db`.
 *
 * @category models
 * @since 0.1.0
 */
export type Kind = "file" | "sqlite"

const layerIn = (directory: string, kind: Kind): Layer.Layer<Storage, StorageError> =>
  kind === "file"
    ? FileStorage.layer({ directory })
    : SqliteStorage.layer({ file: RestoreTarget.databaseIn(directory) })

/**
 * Writes the plan to a directory, which must be absent or empty. If this fails, the directory is as before.
 *
 * @category combinators
 * @since 0.1.0
 */
export const inDirectory = (
  backup: Backup,
  plan: Plan,
  directory: string,
  kind: Kind = "file"
): Effect.Effect<void, RestorationError | StorageError> => inDirectories(backup, [{ plan, directory }], kind)

/**
 * Writes each plan to its directory, all of them or none. If the process is killed meanwhile, the next restoration
 * replaces what it left behind.
 *
 * @category combinators
 * @since 0.1.0
 */
export const inDirectories = Effect.fnUntraced(function*(
  backup: Backup,
  targets: ReadonlyArray<{ readonly plan: Plan; readonly directory: string }>,
  kind: Kind = "file"
) {
  for (const { directory } of targets) yield* assertEmpty(directory)
  const missing = targets.flatMap(({ directory }) => RestoreTarget.missing(resolve(directory)))
  const begun: Array<string> = []
  const restoring = Effect.scoped(Effect.gen(function*() {
    // A power cut is unlikely during the last step, which takes no time. Before it, no member is usable.
    const storages = yield* Effect.forEach(targets, ({ directory, plan }) =>
      Effect.gen(function*() {
        // A node may have been started here while the state of another member was written.
        yield* assertEmpty(directory)
        begun.push(resolve(directory))
        yield* RestoreTarget.clear(resolve(directory))
        const storage = Context.get(yield* Layer.build(Layer.fresh(layerIn(directory, kind))), Storage)
        yield* Effect.provideService(store(backup, plan), Storage, storage)
        return { plan, storage }
      }))
    for (const { plan, storage } of storages) yield* Effect.provideService(finish(plan), Storage, storage)
  }))
  yield* Effect.onError(restoring, () =>
    Effect.andThen(
      Effect.forEach(begun, (path) => RestoreTarget.clear(path, [kind]), { discard: true }),
      RestoreTarget.removeEmpty(missing)
    ))
})

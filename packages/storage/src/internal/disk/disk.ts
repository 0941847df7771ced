/**
 * The file system operations that `FileStorage` uses.
 *
 * `Disk` is a `Context.Reference` so that tests can substitute a full, failing or slow disk. All operations are
 * uninterruptible, because a system call cannot be cancelled. An interrupted fiber could close the descriptor, and a
 * pending call could then reach another file that reuses the descriptor.
 *
 * New files and directories are accessible only to their owner, because they contain application data.
 */
import type { StorageError } from "effect-raft/Storage"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as fs from "node:fs"
import { basename, dirname } from "node:path"
import * as DirectorySync from "../../shared/DirectorySync.ts"
import { DirectIo } from "./directIo.ts"
import { codeOf, failed, type File, type OnEventLoop } from "./file.ts"
import { directoryMode, fileMode } from "./permissions.ts"
import * as SpareDescriptors from "./spareDescriptors.ts"
import * as Windows from "./windows.ts"

export interface Disk {
  /** Creates a directory and its parents. Returns the topmost directory that it created, if any. */
  readonly makeDirectory: (path: string) => Effect.Effect<string | undefined, StorageError>
  /** Fsyncs a directory, which makes its entries durable. */
  readonly syncDirectory: (path: string) => Effect.Effect<void, StorageError>
  readonly exists: (path: string) => Effect.Effect<boolean, StorageError>
  readonly rename: (from: string, to: string) => Effect.Effect<void, StorageError>
  /** Creates a hard link. Fails if `to` exists, or if the file system has no hard links. */
  readonly link: (from: string, to: string) => Effect.Effect<void, StorageError>
  /** Deletes a file. Its open descriptors stay usable. */
  readonly remove: (path: string) => Effect.Effect<void, StorageError>
  /** Returns the names in a directory, in any order. */
  readonly list: (path: string) => Effect.Effect<ReadonlyArray<string>, StorageError>
  /** Opens a file. The scope closes it. */
  readonly open: (path: string, as: OpenMode) => Effect.Effect<File, StorageError, Scope.Scope>
}

/** The open mode: an existing file for writing, an existing file for reading, or a new or truncated file. */
export type OpenMode = "existing" | "read" | "empty"

const flags = { existing: "r+", read: "r", empty: "w+" } as const

/** Node and compatible runtimes report success as either `null` or `undefined`. */
type Done<A> = (error: NodeJS.ErrnoException | null | undefined, value: A) => void

const call = <A>(
  operation: string,
  path: string,
  run: (done: Done<A>) => void,
  offset?: number
): Effect.Effect<A, StorageError> =>
  Effect.uninterruptible(Effect.callback((resume) => {
    run((error, value) => resume(error ? Effect.fail(failed(operation, path, error, offset)) : Effect.succeed(value)))
  }))

const callVoid = (
  operation: string,
  path: string,
  run: (done: fs.NoParamCallback) => void,
  offset?: number
): Effect.Effect<void, StorageError> =>
  call<void>(operation, path, (done) => run((error) => done(error, undefined)), offset)

const openDescriptor = (path: string, flags: string) =>
  Effect.acquireRelease(
    Effect.catchIf(
      call<number>("open", path, (done) => fs.open(path, flags, fileMode, done)),
      (error) => SpareDescriptors.isExhausted(codeOf(error)),
      () =>
        Effect.try({
          try: () => SpareDescriptors.openWithSpare(path, flags, fileMode),
          catch: (cause) => failed("open", path, cause)
        })
    ),
    // The data has already been fsynced, so errors from `close` are ignored.
    (descriptor) =>
      Effect.andThen(
        Effect.ignore(callVoid("close", path, (done) => fs.close(descriptor, done))),
        Effect.sync(SpareDescriptors.refill)
      )
  )

const fileOf = (path: string, descriptor: number, direct: DirectIo | undefined): File => ({
  path,
  size: Effect.map(call<fs.Stats>("stat", path, (done) => fs.fstat(descriptor, done)), (stats) => stats.size),
  read: (buffer, position) =>
    call<number>(
      "read",
      path,
      (done) => fs.read(descriptor, buffer, 0, Math.min(buffer.length, maxReadBytes), position, done),
      position
    ),
  write: (buffers, position) =>
    call<number>("write", path, (done) => fs.writev(descriptor, buffers, position, done), position),
  truncate: (size) => callVoid("truncate", path, (done) => fs.ftruncate(descriptor, size, done), size),
  syncData: callVoid("sync", path, (done) => fs.fdatasync(descriptor, done)),
  sync: callVoid("sync", path, (done) => fs.fsync(descriptor, done)),
  onEventLoop: onEventLoop(path, descriptor, direct)
})

const onEventLoop = (path: string, descriptor: number, direct: DirectIo | undefined): OnEventLoop => ({
  direct,
  write: (buffers, position) => {
    try {
      return fs.writevSync(descriptor, buffers, position)
    } catch (cause) {
      return failed("write", path, cause, position)
    }
  },
  syncData: () => {
    try {
      fs.fdatasyncSync(descriptor)
    } catch (cause) {
      return failed("sync", path, cause)
    }
    return undefined
  }
})

/** The maximum number of bytes that Node reads in one call. */
const maxReadBytes = 2 ** 30

/**
 * The error for an unexpanded `~`. A shell expands it only at the start of a word: not after `--data=`, in quotes or in
 * a service definition. Data in a directory named `~` is easily lost, so the storage never creates a directory with
 * that name.
 */
const unexpandedTilde = new Error("~ was not expanded to the home directory: use the full path")

/**
 * Creates a directory and returns its path. Returns undefined if the directory already exists.
 */
const makeOne = (path: string): Effect.Effect<string | undefined, StorageError> => {
  const exists = call<boolean>(
    "stat",
    path,
    (done) => fs.stat(path, (error, stats) => done(undefined, !error && stats.isDirectory()))
  )
  const make = basename(path) === "~"
    ? Effect.fail(failed("mkdir", path, unexpandedTilde))
    : callVoid("mkdir", path, (done) => fs.mkdir(path, directoryMode, done))
  return make.pipe(
    Effect.as(path),
    Effect.catch((error) => Effect.flatMap(exists, (exists) => exists ? Effect.undefined : Effect.fail(error)))
  )
}

/**
 * Creates a directory and its parents one at a time. With `recursive`, Node would report a read-only or full volume as
 * a missing directory.
 */
const makeDirectories = (path: string): Effect.Effect<string | undefined, StorageError> =>
  Effect.catchIf(
    makeOne(path),
    (error) => codeOf(error) === "ENOENT" && dirname(path) !== path,
    () =>
      Effect.flatMap(
        makeDirectories(dirname(path)),
        (topmost) => Effect.map(makeOne(path), (created) => topmost ?? created)
      )
  )

const node: Disk = {
  makeDirectory: makeDirectories,
  syncDirectory: (path) => {
    if (DirectorySync.isSkipped) return Effect.void
    const sync = Effect.flatMap(
      openDescriptor(path, "r"),
      (descriptor) => callVoid("sync", path, (done) => fs.fsync(descriptor, done))
    )
    return Effect.scoped(Effect.catchIf(sync, (error) => DirectorySync.isTolerated(codeOf(error)), () => Effect.void))
  },
  exists: (path) =>
    call(
      "access",
      path,
      (done) => fs.access(path, (error) => error?.code === "ENOENT" ? done(undefined, false) : done(error, true))
    ),
  rename: (from, to) => Windows.retryWhileBusy(callVoid("rename", to, (done) => fs.rename(from, to, done))),
  link: (from, to) => callVoid("link", to, (done) => fs.link(from, to, done)),
  remove: (path) => Windows.retryWhileBusy(callVoid("remove", path, (done) => fs.unlink(path, done))),
  list: (path) => call<ReadonlyArray<string>>("list", path, (done) => fs.readdir(path, done)),
  open: Effect.fnUntraced(function*(path, as) {
    const descriptor = yield* openDescriptor(path, flags[as])
    if (as !== "existing") return fileOf(path, descriptor, undefined)
    const direct = new DirectIo(path, (cause, position) => failed("write", path, cause, position))
    yield* Effect.addFinalizer(() => Effect.sync(() => direct.close()))
    return fileOf(path, descriptor, direct)
  })
}

export const Disk = Context.Reference<Disk>("@effect-raft/storage/Disk", { defaultValue: () => node })

/** Creates the directory and makes its existence durable. */
export const makeDirectory = Effect.fnUntraced(function*(directory: string) {
  const disk = yield* Disk
  const topmost = yield* disk.makeDirectory(directory)
  if (topmost === undefined) return
  const parent = dirname(topmost)
  for (let created = directory; created !== parent && created !== dirname(created); created = dirname(created)) {
    yield* disk.syncDirectory(dirname(created))
  }
})

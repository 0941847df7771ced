/**
 * The operations of `FileStorage` on the file system.
 *
 * `Disk` is a reference, so that tests can replace it with a full, broken or slow disk. No operation can be
 * interrupted, because the system finishes what it has begun, and a descriptor that was closed meanwhile could belong
 * to another file.
 *
 * Only the owner can read the files and directories that it creates, because they contain the application's data.
 */
import type { StorageError } from "effect-raft/Storage"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as fs from "node:fs"
import { basename, dirname } from "node:path"
import { DirectIo } from "./directIo.ts"
import { codeOf, failed, type File, type OnEventLoop } from "./file.ts"
import { directoryMode, fileMode } from "./permissions.ts"
import * as SpareDescriptors from "./spareDescriptors.ts"
import * as Windows from "./windows.ts"

export interface Disk {
  /** Creates a directory and its parents. Returns the topmost directory that it created, if any. */
  readonly makeDirectory: (path: string) => Effect.Effect<string | undefined, StorageError>
  /** Makes the list of files in a directory durable. */
  readonly syncDirectory: (path: string) => Effect.Effect<void, StorageError>
  readonly exists: (path: string) => Effect.Effect<boolean, StorageError>
  readonly rename: (from: string, to: string) => Effect.Effect<void, StorageError>
  /** Deletes a file. Open descriptors of it stay usable. */
  readonly remove: (path: string) => Effect.Effect<void, StorageError>
  /** Returns the names in a directory, in any order. */
  readonly list: (path: string) => Effect.Effect<ReadonlyArray<string>, StorageError>
  /** Opens a file. The scope closes it. */
  readonly open: (path: string, as: Opening) => Effect.Effect<File, StorageError, Scope.Scope>
}

/** Opens an existing file for writing, an existing file for reading, or an empty file in its place. */
export type Opening = "existing" | "read" | "empty"

const flags = { existing: "r+", read: "r", empty: "w+" } as const

/** Node and its substitutes report success as `null` or as `undefined`. */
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
    // The data was synced before, so an error of `close` does not matter.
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
      (done) => fs.read(descriptor, buffer, 0, Math.min(buffer.length, maxCall), position, done),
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

/** Node does not read more than this in one call. */
const maxCall = 2 ** 30

/**
 * Whoever writes `~` means a home directory. A shell replaces it only at the beginning of a word, and not after
 * `--data=`, in quotes or in the settings of a service. Data in a directory of that name are
 * easily lost. One that is there already is used.
 */
const notHome = new Error("nothing has replaced ~ by the home directory here: write the whole path")

/**
 * Creates a directory. Returns its path, or undefined if it exists already, perhaps because another process was faster.
 */
const makeOne = (path: string): Effect.Effect<string | undefined, StorageError> => {
  const isThere = call<boolean>(
    "stat",
    path,
    (done) => fs.stat(path, (error, stats) => done(undefined, !error && stats.isDirectory()))
  )
  const make = basename(path) === "~"
    ? Effect.fail(failed("mkdir", path, notHome))
    : callVoid("mkdir", path, (done) => fs.mkdir(path, directoryMode, done))
  return make.pipe(
    Effect.as(path),
    Effect.catch((error) => Effect.flatMap(isThere, (isThere) => isThere ? Effect.undefined : Effect.fail(error)))
  )
}

/**
 * Creates a directory and its parents one by one. With `recursive`, Node would report a read-only or full volume as a
 * missing directory.
 */
const makeDirectories = (path: string): Effect.Effect<string | undefined, StorageError> =>
  Effect.catchIf(
    makeOne(path),
    (error) => codeOf(error) === "ENOENT" && dirname(path) !== path,
    () =>
      Effect.flatMap(makeDirectories(dirname(path)), (topmost) => Effect.map(makeOne(path), (made) => topmost ?? made))
  )

const node: Disk = {
  makeDirectory: makeDirectories,
  syncDirectory: (path) => {
    // Windows cannot sync a directory. It journals renames itself.
    if (Windows.isWindows) return Effect.void
    const sync = Effect.flatMap(
      openDescriptor(path, "r"),
      (descriptor) => callVoid("sync", path, (done) => fs.fsync(descriptor, done))
    )
    // Some file systems, such as shared folders of virtual machines, cannot sync a directory and say so with this code.
    return Effect.scoped(Effect.catchIf(sync, (error) => codeOf(error) === "EINVAL", () => Effect.void))
  },
  exists: (path) =>
    call(
      "access",
      path,
      (done) => fs.access(path, (error) => error?.code === "ENOENT" ? done(undefined, false) : done(error, true))
    ),
  rename: (from, to) => Windows.retryWhileBusy(callVoid("rename", to, (done) => fs.rename(from, to, done))),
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
  const above = dirname(topmost)
  for (let made = directory; made !== above && made !== dirname(made); made = dirname(made)) {
    yield* disk.syncDirectory(dirname(made))
  }
})

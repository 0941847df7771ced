/**
 * The life cycle that all storages share: `open` works once, all calls fail after a failed write, and closing waits for
 * running calls.
 */
import {
  type Identity,
  type Loaded,
  Locked,
  Storage,
  StorageError,
  type StorageWrite,
  type Write,
  type WriteOptions
} from "effect-raft/Storage"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Scope from "effect/Scope"
import * as DiskMonitor from "./disk/diskMonitor.ts"
import { failed } from "./disk/file.ts"
import { realPathOf } from "./disk/lockFile.ts"

type Calls = Storage["Service"]

/** An open storage. */
export interface Session extends Omit<Calls, "open" | "watch"> {
  readonly loaded: Loaded
  /** The file that takes the writes. */
  readonly file: DiskMonitor.Watched["file"]
  /**
   * May begin before its effect runs, so the caller must run the effect. `Effect.void` means that the write is
   * finished.
   */
  readonly write: Calls["write"]
  readonly keepAlarms: NonNullable<Calls["keepAlarms"]>
}

/** Counts running calls. */
class UnderWay {
  #count = 0
  #rest: (() => void) | undefined

  /** Counts `call` until it ends. The caller must be uninterruptible. */
  counting<A, E>(call: Effect.Effect<A, E>): Effect.Effect<A, E> {
    this.#count++
    return Effect.onExit(call, () => {
      this.#count--
      if (this.#count === 0) this.#rest?.()
      return Effect.void
    })
  }

  /** Waits until no call is running. No new calls may begin meanwhile. */
  readonly end: Effect.Effect<void> = Effect.callback((resume) => {
    if (this.#count === 0) resume(Effect.void)
    else this.#rest = () => resume(Effect.void)
  })
}

/** The storages that are open in this process, as locks belong to the process. Only error messages depend on it. */
const openHere = new Set<string>()

/** Says of a locked storage that this process has it open, if that is so. */
const withHolder = (path: string, error: StorageError): StorageError =>
  error.reason._tag === "Locked" && openHere.has(realPathOf(path))
    ? new StorageError({ reason: new Locked({ path: error.reason.path, isOwn: true }) })
    : error

/**
 * Makes a storage at `path` that `open` opens, for changes with up to `maxEntryBytes` of entries. When the scope
 * closes, it cancels a snapshot that is being taken, finishes all other calls, and closes the storage.
 */
export const make: (
  path: string,
  maxEntryBytes: number,
  size: () => number,
  open: (identity: Identity) => Effect.Effect<Session, StorageError, Scope.Scope>
) => Effect.Effect<Calls, never, Scope.Scope> = Effect.fnUntraced(function*(path, maxEntryBytes, size, open) {
  const scope = yield* Scope.Scope
  const calls = new UnderWay()
  const closing = yield* Deferred.make<never, StorageError>()
  let session: Session | undefined
  let refusal = failed("use", path, new Error("it is not open"))

  const leave = (detail: string): void => {
    session = undefined
    refusal = failed("use", path, new Error(detail))
  }

  /** Calls are uninterruptible, so that none of them finds its files closed. */
  const whole = <A>(call: (session: Session) => Effect.Effect<A, StorageError>): Effect.Effect<A, StorageError> =>
    Effect.uninterruptible(
      Effect.suspend(() => (session === undefined ? Effect.fail(refusal) : calls.counting(call(session))))
    )

  const writeNow = (writes: ReadonlyArray<StorageWrite>, options?: WriteOptions): Effect.Effect<void, StorageError> => {
    if (session === undefined) return Effect.fail(refusal)
    const writing = writes.length === 0 ? Effect.void : session.write(writes, options)
    // Most writes are finished already.
    if (writing === Effect.void) return writing
    return calls.counting(Effect.tapError(writing, () => Effect.sync(() => leave("a write has failed"))))
  }
  const write: Write = (writes, options) => Effect.uninterruptible(Effect.suspend(() => writeNow(writes, options)))

  const enter = Effect.fnUntraced(function*(identity: Identity) {
    // If opening fails, everything that was opened is closed at once.
    const inner = yield* Scope.fork(scope)
    const opened = yield* open(identity).pipe(
      Effect.mapError((error) => withHolder(path, error)),
      Scope.provide(inner),
      Effect.onExit((exit) => (exit._tag === "Failure" ? Scope.close(inner, exit) : Effect.void))
    )
    const place = realPathOf(path)
    openHere.add(place)
    yield* Scope.addFinalizer(inner, Effect.sync(() => openHere.delete(place)))
    yield* Scope.addFinalizer(
      inner,
      Effect.suspend(() => {
        leave("it was closed")
        return Effect.andThen(Deferred.fail(closing, refusal), calls.end)
      })
    )
    session = opened
    return opened.loaded
  }, Effect.uninterruptible)

  return Storage.of({
    maxEntryBytes,
    open: enter,
    write: Object.assign(write, { now: writeNow }),
    read: (from, to, maxBytes) => whole((current) => current.read(from, to, maxBytes)),
    // Only this call can be interrupted, also by closing the storage, because a large state may take long.
    takeSnapshot: (index, bytes) =>
      Effect.uninterruptibleMask((restore) =>
        session === undefined
          ? Effect.fail(refusal)
          : calls.counting(restore(Effect.raceFirst(session.takeSnapshot(index, bytes), Deferred.await(closing))))
      ),
    readSnapshot: (snapshot, offset, length) => whole((current) => current.readSnapshot(snapshot, offset, length)),
    keepAlarms: (text) => whole((current) => current.keepAlarms(text)),
    size,
    watch: (warn) => DiskMonitor.run({ file: () => session?.file(), size }, warn)
  })
})

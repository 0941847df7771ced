/**
 * Streams, hashes and checks a file database in a dedicated process. See `sqlite/files/snapshotReader.ts`.
 *
 * Usually the writer freezes the main file (it checkpoints, then blocks further checkpoints), and commands continue
 * while the process starts. If an older reader prevents the checkpoint, or the last snapshot failed, commands wait
 * until the process has started its read transaction.
 */
import type * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import type { Scope } from "effect/Scope"
import * as Stream from "effect/Stream"
import type { Database } from "../sqlite/database/database.ts"
import type { Described } from "../sqlite/database/storedDatabase.ts"
import type { SnapshotReader } from "../sqlite/files/snapshotReader.ts"
import type { Call } from "./calls.ts"
import type { CallResponse } from "./worker.ts"
import { effectOf, WorkerClient } from "./workerClient.ts"
import type { Events, WorkerProcess } from "./workerProcess.ts"

/** One state of a database, and the bytes of its file. */
export interface Image extends Described {
  readonly bytes: Stream.Stream<Uint8Array>
  /** Ends the capture. Run it when the snapshot ends, even if `bytes` was never read. */
  readonly release?: Effect.Effect<void>
}

export interface Options {
  readonly start: (events: Events) => WorkerProcess
  readonly writer: Call<Database>
  /** Returns a callback for reporting that an integrity check has found the current file corrupt. */
  readonly corruptionReporter: () => (finding: string) => void
  /** Receives any other failure of a snapshot. */
  readonly onFailure: (cause: Cause.Cause<unknown>) => void
}

const empty = new Uint8Array()

/** Emits empty chunks until the work is done, so that a large snapshot does not appear stalled. */
export const keepaliveDuring = (work: Effect.Effect<unknown>): Stream.Stream<Uint8Array> =>
  Stream.unwrap(Effect.map(Effect.forkScoped(work, { startImmediately: true }), (fiber) => {
    const keepalives = Stream.map(Stream.tick("1 second"), () => empty)
    return Stream.concat(
      Stream.interruptWhen(keepalives, Fiber.await(fiber)),
      Stream.fromEffectDrain(Fiber.join(fiber))
    )
  }))

const die = (message: string): Effect.Effect<never> => Effect.die(new Error(message))

const callOf = (worker: WorkerClient): Call<SnapshotReader> => (name, ...args) =>
  Effect.callback((resume) =>
    void worker.send(name, args, (response: CallResponse<never>) => resume(effectOf(response)))
  )

export class SnapshotProcesses {
  readonly #options: Options
  /** Maps each process to the ID for its `freeze` and `thaw` calls to the writer. */
  readonly #running = new Map<WorkerClient, number>()
  #lastId = 0
  #mayFreeze = true
  /** The process of the last snapshot, until its stream starts. The node may never consume the stream. */
  #unread: WorkerClient | undefined
  readonly #opening = new Set<Fiber.Fiber<unknown>>()

  constructor(options: Options) {
    this.#options = options
  }

  /** Whether a process holds a read transaction, which keeps the WAL from being reset. */
  get isReading(): boolean {
    return this.#running.size > 0
  }

  /** Waits until every capture has opened the file or failed to. The file may then be replaced. */
  readonly untilOpen: Effect.Effect<void> = Effect.suspend(() => Effect.asVoid(Fiber.awaitAll([...this.#opening])))

  /**
   * Captures the current state. No command may be applied until this effect ends. The stream dies if the file is
   * corrupt.
   */
  readonly take: Effect.Effect<Image> = Effect.suspend(() => {
    const abandoned = this.#unread
    const worker = this.#start()
    this.#unread = worker
    const taking = Effect.andThen(abandoned === undefined ? Effect.void : this.#stop(abandoned), this.#capture(worker))
    return Effect.onError(taking, (cause) => this.#fail(worker, cause))
  })

  /** Captures the current state like `take`. The returned effect hashes its pages, and then ends the capture. */
  readonly capturePages: Effect.Effect<Effect.Effect<string>, never, Scope> = Effect.gen({ self: this }, function*() {
    const worker = yield* Effect.acquireRelease(Effect.sync(() => this.#start()), (worker) => this.#stop(worker))
    const orFail = <A>(work: Effect.Effect<A>) => Effect.onError(work, (cause) => this.#fail(worker, cause))
    const { locate } = yield* orFail(this.#open(worker, true))
    return Effect.tap(orFail(Effect.andThen(locate, callOf(worker)("digest"))), this.#stop(worker))
  })

  /** Runs the integrity check on the current state, and returns its finding. */
  readonly check: Effect.Effect<string | undefined> = Effect.acquireUseRelease(
    Effect.sync(() => this.#start()),
    (worker) => callOf(worker)("checkCurrent"),
    (worker) => this.#stop(worker)
  )

  readonly end: Effect.Effect<void> = Effect.suspend(() =>
    Effect.forEach([...this.#running.keys()], (worker) => this.#stop(worker), { discard: true })
  )

  /** Holds the current state for a process, which can read its pages after `locate`. */
  readonly #open = Effect.fnUntraced({ self: this }, function*(worker: WorkerClient, mayFreeze: boolean) {
    const { writer } = this.#options
    const reader = callOf(worker)
    const id = this.#running.get(worker) ?? 0
    const described = yield* writer("describe")
    const onCorrupt = this.#options.corruptionReporter()
    const isFrozen = mayFreeze && (yield* writer("freeze", id))
    // The detached fiber cannot leak: it ends when the process exits, if not earlier.
    const opening = yield* Effect.forkDetach(Effect.exit(reader("open", isFrozen)))
    this.#opening.add(opening)
    opening.addObserver(() => this.#opening.delete(opening))
    const open = Effect.flatMap(
      Effect.flatten(Fiber.join(opening)),
      (index) =>
        index === described.index
          ? Effect.void
          : die(`the database file has entry ${index} instead of ${described.index}`)
    )
    const frames = isFrozen ? { checkpointed: 0, total: 0 } : yield* Effect.andThen(open, writer("checkpoint"))
    const locate = Effect.andThen(isFrozen ? open : Effect.void, reader("locate", frames))
    return { described, id, isFrozen, locate, onCorrupt }
  })

  readonly #capture = Effect.fnUntraced({ self: this }, function*(worker: WorkerClient) {
    const { writer } = this.#options
    const reader = callOf(worker)
    const mayFreeze = this.#mayFreeze
    // Disable freezing until a snapshot succeeds, so that the retry of a failed snapshot does not freeze the file.
    this.#mayFreeze = false
    const { described, id, isFrozen, locate, onCorrupt } = yield* this.#open(worker, mayFreeze)
    const pages = Stream.paginate(
      undefined,
      () =>
        Effect.map(
          reader("nextAttached"),
          ({ chunks }) => [chunks, chunks.length > 0 ? Option.some(undefined) : Option.none()]
        )
    )
    // The integrity check runs last. Running it first would delay the first bytes, and snapshot backpressure would
    // block commands until those bytes are written.
    const check = Effect.gen({ self: this }, function*() {
      const finding = yield* reader("check")
      if (isFrozen && !(yield* writer("thaw", id))) return yield* die("the writer was replaced during the snapshot")
      yield* writer(isFrozen ? "checkFile" : "verifyWal")
      if (finding === undefined) return this.#mayFreeze = true
      onCorrupt(finding)
      return yield* die(`the database file is corrupt: ${finding}`)
    })
    const bytes = Stream.suspend(() => {
      if (this.#unread === worker) this.#unread = undefined
      return keepaliveDuring(locate).pipe(Stream.concat(pages), Stream.concat(keepaliveDuring(check)))
    })
    const failing = Stream.onError(bytes, (cause) => this.#fail(worker, cause))
    return { ...described, bytes: failing, release: this.#stop(worker) }
  })

  #fail(worker: WorkerClient, cause: Cause.Cause<unknown>): Effect.Effect<void> {
    this.#options.onFailure(cause)
    return this.#stop(worker)
  }

  #start(): WorkerClient {
    const worker = new WorkerClient(this.#options.start)
    this.#running.set(worker, ++this.#lastId)
    return worker
  }

  #stop(worker: WorkerClient): Effect.Effect<void> {
    return Effect.suspend(() => {
      const id = this.#running.get(worker)
      if (id === undefined) return Effect.void
      // Thaw in the background, because a shutdown must not wait behind a stuck entry.
      const thaw = Effect.forkChild(Effect.exit(this.#options.writer("thaw", id)), { startImmediately: true })
      return Effect.map(Effect.andThen(thaw, worker.end), () => void this.#running.delete(worker))
    })
  }
}

/** Protects a database file with verified snapshots, corruption handling and the WAL limit. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Scope } from "effect/Scope"
import { sizeOfFile } from "../../sqlite/files/inspectFile.ts"
import { SnapshotProcesses } from "../../workers/snapshotProcess.ts"
import { maxWalBytes, WalLimit } from "../../workers/walLimit.ts"
import * as WorkerProcess from "../../workers/workerProcess.ts"
import type { Writer } from "../../workers/writer.ts"
import type { Readers } from "../backend/localBackend.ts"
import * as ExclusiveAccess from "./exclusiveAccess.ts"
import { FileHealth } from "./fileHealth.ts"

export interface Options {
  /** The database's path, without symbolic links. */
  readonly file: string
  readonly writer: Writer
  readonly readers: Readers
  /** Makes the readers open the file again. */
  readonly onReplaced: () => void
  /** Stops the reader processes until the scope closes. */
  readonly suspendReaders: Effect.Effect<void, never, Scope>
}

export const make = Effect.fnUntraced(function*({ file, onReplaced, readers, suspendReaders, writer }: Options) {
  const snapshots = new SnapshotProcesses({
    start: (events) => WorkerProcess.start({ file, writes: false, scans: true }, events),
    writer: writer.call,
    corruptionReporter: () => health.corruptionReporter(),
    onFailure: (cause) => health.onFailure(cause)
  })
  yield* Effect.addFinalizer(() => snapshots.end)
  const mayCheck = yield* Latch.make(true)
  const exclusively = yield* ExclusiveAccess.make(Effect.gen(function*() {
    yield* Effect.acquireRelease(mayCheck.close, () => mayCheck.open)
    yield* suspendReaders
    yield* snapshots.end
    onReplaced()
  }))
  const wal = new WalLimit({
    clock: yield* Clock.Clock,
    walBytes: () => sizeOfFile(`${file}-wal`),
    isPinned: () => snapshots.isReading,
    needsTruncation: Effect.suspend(() => writer.call("needsWalTruncation", maxWalBytes)),
    truncate: Effect.suspend(() => writer.call("truncateWal"))
  })
  yield* Effect.forkScoped(wal.run)
  const health: FileHealth = new FileHealth({
    file,
    writer,
    stuck: writer.stuck,
    check: mayCheck.whenOpen(snapshots.check),
    exclusively,
    onReplaced,
    onPoll: wal.check
  })
  const guarded: Readers = {
    ...readers,
    read: (request) => wal.admitQuery(health.guard(Effect.suspend(() => readers.read(request)))),
    view: Effect.andThen(wal.admitView, health.guardView(readers.view))
  }
  const { capturePages, take: image, untilOpen: untilImageOpen } = snapshots
  return { readers: guarded, image, capturePages, untilImageOpen, exclusively, health }
})

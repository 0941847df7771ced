/** Converts an application's SQLite file to a backup, from which `Restoration` creates a cluster. */
import * as Backup from "@effect-raft/storage/Backup"
import { FeatureLevel, Membership } from "effect-raft/engine"
import { crc32 } from "effect-raft/shared/Checksum"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { createReadStream } from "node:fs"
import { resolve } from "node:path"
import { importedPosition as position } from "../../sqlite/transfer/remainingCheck.ts"
import { headOf } from "../../statements/protocol/snapshotHeader.ts"
import { failed } from "./sqlFileError.ts"
import { startTasks } from "./taskProcess.ts"
import type { Workspace } from "./workspace.ts"

/** The cluster and node that the backup names as its origin. A restored cluster needs another name. */
const origin = "sqlite-import"

const chunkBytes = 256 * 1024

const snapshotOf = (file: string) =>
  Stream.concat(
    Stream.succeed(headOf(position, 4)),
    Stream.suspend(() =>
      Stream.fromAsyncIterable<Uint8Array, ReturnType<typeof failed>>(
        createReadStream(file, { highWaterMark: chunkBytes }),
        failed
      )
    )
  )

const writeBackup = Effect.fnUntraced(function*(database: string, file: string, onChunk: (length: number) => void) {
  const bytes = snapshotOf(database)
  const measured = yield* Stream.runFold(
    bytes,
    () => ({ size: 0, checksum: 0 }),
    ({ checksum, size }, chunk) => ({ size: size + chunk.length, checksum: crc32(chunk, checksum) })
  )
  const snapshot = { ...position, ...measured, membership: { ...Membership.make([]), format: FeatureLevel.newest } }
  const counted = Stream.tap(bytes, ({ length }) => Effect.sync(() => onChunk(length)))
  yield* Backup.save(
    yield* Backup.receive({ cluster: origin, node: origin, snapshot, bytes: counted, isStateChecked: true }),
    file
  )
}, Effect.mapError(failed))

export const importFile = Effect.fnUntraced(function*({ path, publish, step }: Workspace, source: string) {
  const database = path("database")
  const backup = path("backup")
  const run = yield* startTasks(database)
  const ofSource = yield* step("copying the database", run("copySource", resolve(source), database), database)
  const warnings = yield* step("checking the database", run("checkCopy", database))
  yield* step("rebuilding indexes", run("makeReplica", database, position))
  let written = 0
  yield* step("writing the backup", writeBackup(database, backup, (length) => written += length), () => written)
  return { size: yield* publish(backup), warnings: [...ofSource, ...warnings] }
})

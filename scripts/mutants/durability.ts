/** Mutants of durability: acknowledged data is on disk, and is recovered intact. */
import type { Row } from "./Mutant.ts"

export const durability: ReadonlyArray<Row> = [
  {
    name: "clean-stop-leaves-the-log-unsealed",
    file: "storage/writeAheadLog.ts",
    find: "wal.nextSequence === since ?",
    replace: "wal.nextSequence >= since ?",
    removes: "reports corruption of the last write after a clean stop",
    test: "packages/storage/test/FileStorage.test.ts"
  },
  {
    name: "message-leaves-before-its-write",
    file: "raft/messageSender.ts",
    find: "<= persisted",
    replace: ">= 0",
    removes: "holds a message until the write it depends on is durable"
  },
  {
    name: "unreadable-entries-never-replaced",
    file: "raft/catchUpFallback.ts",
    find: "inbox.unreadable(member, from)",
    replace: "void inbox",
    removes: "sends a snapshot in place of entries that the leader cannot read",
    test: "packages/raft/test/internal/driver/catchUpFallback.test.ts"
  },
  {
    name: "last-segment-keeps-compacted-entries",
    file: "storage/writeAheadLog.ts",
    find: "compactsLastSegment(wal, write))",
    replace: "compactsLastSegment(wal, write) && false)",
    removes: "erases compacted entries from a segment that is not full",
    test: "packages/storage/test/internal/wal/segment.test.ts"
  },
  {
    name: "wal-rotates-only-if-every-write-compacts",
    file: "storage/writeAheadLog.ts",
    find: "writes.some((write) => compactsLastSegment",
    replace: "writes.every((write) => compactsLastSegment",
    removes: "erases compacted entries if the compaction shares its batch with other writes",
    test: "packages/storage/test/internal/wal/segment.test.ts"
  },
  {
    name: "replaced-segment-deletes-its-successor",
    file: "storage/writeAheadLog.ts",
    find: "segments.at(-1)?.sequence === nextSequence ? segments.pop() : undefined",
    replace: "undefined",
    removes: "forgets an empty segment that a rotation has replaced under the same name",
    test: "packages/storage/test/FileStorage.formats.test.ts"
  },
  {
    name: "checkpoint-deleted-before-its-snapshot",
    file: "raft/checkpointFiles.ts",
    find: "at <= this.snapshotIndex",
    replace: "at <= this.snapshotIndex + 1",
    removes: "deletes a checkpoint only once a snapshot covers it",
    test: "packages/raft/test/internal/checks/replay/checkpointFiles.test.ts"
  },
  {
    name: "durable-before-fsync",
    file: "raft/logWriter.ts",
    find: "const written = ",
    replace: `onPersisted(write)
    const written = `,
    removes: "reports a write as durable only after storage confirms it",
    test: "packages/raft/test/Raft/Raft.messageDurability.test.ts"
  },
  {
    name: "written-again-after-a-failure",
    file: "raft/logWriter.ts",
    find: "0 || busySince !== undefined",
    replace: "0",
    removes: "stops writing after a failed write"
  },
  {
    name: "write-is-not-synced",
    file: "storage/fsyncPolicy.ts",
    find: "const error = blocking()",
    replace: "const error: StorageError | undefined = undefined",
    removes: "fsyncs a write before reporting it as durable"
  },
  {
    name: "snapshot-is-not-synced",
    file: "storage/snapshotFile.ts",
    find: "      Effect.andThen(this.#file.sync),\n",
    replace: "",
    removes: "fsyncs a snapshot before renaming it"
  },
  {
    name: "new-file-is-not-in-its-directory",
    file: "storage/segment.ts",
    find: "  yield* disk.syncDirectory(directory)\n",
    replace: "",
    removes: "fsyncs the directory after renaming a new segment"
  },
  {
    name: "segment-has-no-temporary-name",
    file: "storage/segment.ts",
    find: "const tempPath = `${path}.draft`",
    replace: "const tempPath = path",
    removes: "creates a segment under a temporary name"
  },
  {
    name: "record-checksum-is-not-compared",
    file: "storage/walRecord.ts",
    find: "size && crc32(body, seed) === header.checksum",
    replace: "size",
    removes: "verifies the checksum of a WAL record"
  },
  {
    name: "block-checksum-is-not-compared",
    file: "storage/snapshotFile.ts",
    find: "blockChecksum(seed, blockIndex, bytes) !==",
    replace: "block.readUInt32LE(filled) !==",
    removes: "verifies the checksums of snapshot blocks"
  },
  {
    name: "corruption-is-mistaken-for-a-crash",
    file: "storage/logScan.ts",
    find: "  if (successor !== undefined) {\n",
    replace: "  if (successor === null) {\n",
    removes: "rejects a log with corruption before its tail",
    test: "packages/storage/test/internal/wal/logRecovery.corruption.search.test.ts"
  },
  {
    name: "corruption-to-the-last-batch-is-mistaken-for-a-crash",
    file: "storage/logScan.ts",
    find: "return completeReach === undefined ? undefined : damage(",
    replace: "return offset >= 0 ? undefined : damage(",
    removes: "uses the last seal to distinguish a corrupt batch from a torn write"
  },
  {
    name: "torn-tail-stays",
    file: "storage/segment.ts",
    find: "  if (scanned.torn) yield* file.truncate(scanned.end)\n",
    replace: "",
    removes: "truncates a torn write"
  },
  {
    name: "what-was-read-is-not-made-durable",
    file: "storage/segment.ts",
    find: `  yield* writeAll(file, [part], at)
  }
  yield* file.sync`,
    replace: "}",
    removes: "makes recovered data durable"
  },
  {
    name: "foreign-log-is-opened",
    file: "storage/segment.ts",
    find: "!== expected.cluster || found.node !== expected.node",
    replace: `=== ""`,
    removes: "rejects the log of another node"
  },
  {
    name: "directory-is-shared",
    file: "storage/lockFile.ts",
    find: "BEGIN EXCLUSIVE",
    replace: "BEGIN",
    removes: "locks its data directory"
  },
  {
    name: "used-after-a-failed-write",
    file: "storage/lifecycle.ts",
    find: "disable(\"an earlier write failed\")",
    replace: "undefined",
    removes: "rejects all operations after a failed write",
    test: "packages/storage/test/internal/disk/disk.search.test.ts"
  },
  {
    name: "fsync-error-is-ignored",
    file: "storage/fsyncPolicy.ts",
    find: "    if (error !== undefined) return Effect.fail(error)\n    this.#syncs",
    replace: "    this.#syncs",
    removes: "fails a write if fsync fails"
  },
  {
    name: "files-go-in-any-order",
    file: "storage/segment.ts",
    find: "    yield* disk.syncDirectory(dirname(path))\n",
    replace: "",
    removes: "makes each segment deletion durable before the next"
  },
  {
    name: "state-that-no-snapshot-holds",
    file: "raft/roundTripCheck.ts",
    find: "    if (change !== undefined) throw new Rejection(change)\n",
    replace: "    if (change === \"\") throw new Rejection(change)\n",
    removes: "rejects a state that does not round-trip through a snapshot",
    test: "packages/raft/test/internal/state/legacy/stateCheck.test.ts"
  },
  {
    name: "sqlite-does-not-sync",
    file: "storage/connection.ts",
    find: "PRAGMA synchronous = FULL",
    replace: "PRAGMA synchronous = NORMAL",
    removes: "fsyncs a transaction before reporting it as durable"
  },
  {
    name: "sqlite-file-is-shared",
    file: "storage/connection.ts",
    find: "acquireLock(path, lockOf(file))",
    replace: `new DatabaseSync(":memory:")`,
    removes: "locks its database file against other writers",
    test: "packages/storage/test/SqliteStorage.crashes.system.test.ts"
  },
  {
    name: "slab-checksum-is-not-compared",
    file: "storage/tables.ts",
    find: "if (sum !== checksum(`entries ${first}`, bytes))",
    replace: "if (false)",
    removes: "verifies the checksum of entries"
  },
  {
    name: "corruption-is-mistaken-for-the-end-of-the-journal",
    file: "storage/connection.ts",
    find: "if (corruption !== undefined) throw new FailureError",
    replace: "if (false) throw new FailureError",
    removes: "rejects a corrupt journal that SQLite would replay only in part",
    test: "packages/storage/test/SqliteStorage.crashes.system.test.ts"
  },
  {
    name: "backup-is-not-synced",
    file: "storage/NewFile.ts",
    find: "(file) => file.sync)",
    replace: "() => Effect.void)",
    removes: "fsyncs a backup before renaming it",
    test: "packages/storage/test/Backup.system.test.ts"
  },
  {
    name: "backup-is-not-read-again",
    file: "storage/backupWriter.ts",
    find: "yield* verify",
    replace: "void verify",
    removes: "verifies a backup before renaming it",
    test: "packages/storage/test/shared/CheckedBackup.test.ts"
  },
  {
    name: "copied-snapshot-is-replaced",
    file: "raft/snapshotExport.ts",
    find: "if (!isExporting) return undefined",
    replace: "if (isExporting || !isExporting) return undefined",
    removes: "retains a snapshot while an operator downloads it",
    test: "packages/raft/test/internal/remote/operator/snapshotDownload.test.ts"
  },
  {
    name: "corrupt-backup-is-restored",
    file: "storage/backupReader.ts",
    find: "if (!Checksum.matches(measured, description))",
    replace: "if (measured.checksum < 0)",
    removes: "verifies the checksum of a backup",
    test: "packages/storage/test/shared/CheckedBackup.test.ts"
  },
  {
    name: "frame-checksum-is-not-compared",
    file: "transport/Frame.ts",
    find: "Checksum.crc32(bytes, 0, start, end) !== u32At(bytes, offset + 8)",
    replace: "end < start",
    removes: "verifies the checksum of a frame",
    test: "packages/transport/test/internal/wire/messageCodec.fuzz.system.test.ts"
  },
  {
    name: "record-that-is-being-written-is-corruption",
    file: "storage/logScan.ts",
    find: "damage !== undefined && (yield* isWrittenSince(options, end))",
    replace: "damage === null",
    removes: "rereads a record that the node was still writing during an inspection",
    test: "packages/storage/test/Inspection.test.ts"
  }
]

/** What was acknowledged is on the disk, and comes back from it. */
import type { Row } from "./Mutant.ts"

export const durability: ReadonlyArray<Row> = [
  {
    name: "message-leaves-before-its-write",
    file: "raft/messageSender.ts",
    find: "<= persisted",
    replace: ">= 0",
    removes: "holds a message until the write it promises is durable"
  },
  {
    name: "told-before-it-is-written",
    file: "raft/logWriter.ts",
    find: "return Eager.map((store.now ?? store)(",
    replace: `onPersisted(write)
    return Eager.map((store.now ?? store)(`,
    removes: "says that a write is durable when the disk has said so"
  },
  {
    name: "written-again-after-a-failure",
    file: "raft/logWriter.ts",
    find: "0 || busySince !== undefined",
    replace: "0",
    removes: "never writes again after a write has failed"
  },
  {
    name: "write-is-not-synced",
    file: "storage/fsyncPolicy.ts",
    find: "const error = blocking()",
    replace: "const error: StorageError | undefined = undefined",
    removes: "syncs a write before it says that it is durable"
  },
  {
    name: "snapshot-is-not-synced",
    file: "storage/snapshotFile.ts",
    find: "      Effect.andThen(this.#file.sync),\n",
    replace: "",
    removes: "syncs a snapshot before it gets its name"
  },
  {
    name: "new-file-is-not-in-its-directory",
    file: "storage/segment.ts",
    find: "  yield* disk.syncDirectory(directory)\n",
    replace: "",
    removes: "syncs the directory after a new file has its name"
  },
  {
    name: "new-file-has-its-name-at-once",
    file: "storage/segment.ts",
    find: "const tempPath = `${path}.draft`",
    replace: "const tempPath = path",
    removes: "gives a file its name when it is whole"
  },
  {
    name: "record-checksum-is-not-compared",
    file: "storage/walRecord.ts",
    find: "size && crc32(body, seed) === header.checksum",
    replace: "size",
    removes: "compares the checksum of a record"
  },
  {
    name: "block-checksum-is-not-compared",
    file: "storage/snapshotFile.ts",
    find: "blockChecksum(seed, blockIndex, bytes) !==",
    replace: "block.readUInt32LE(filled) !==",
    removes: "compares the checksums of a snapshot's blocks"
  },
  {
    name: "damage-is-taken-for-a-crash",
    file: "storage/logScan.ts",
    find: "  if (successor !== undefined) {\n",
    replace: "  if (successor === null) {\n",
    removes: "refuses a log that is damaged before its end",
    test: "packages/storage/test/Damage.test.ts"
  },
  {
    name: "damage-to-the-last-batch-is-taken-for-a-crash",
    file: "storage/logScan.ts",
    find: "return completeReach === undefined ? undefined : damage(",
    replace: "return offset >= 0 ? undefined : damage(",
    removes: "tells from the last seal that a batch was written to its end"
  },
  {
    name: "torn-tail-stays",
    file: "storage/segment.ts",
    find: "  if (scanned.torn) yield* file.truncate(scanned.end)\n",
    replace: "",
    removes: "cuts off what a crash left behind"
  },
  {
    name: "what-was-read-is-not-made-durable",
    file: "storage/segment.ts",
    find: `  yield* writeAll(file, [part], at)
  }
  yield* file.sync`,
    replace: "}",
    removes: "makes durable what it read back"
  },
  {
    name: "foreign-log-is-opened",
    file: "storage/segment.ts",
    find: "!== expected.cluster || found.node !== expected.node",
    replace: `=== ""`,
    removes: "refuses the log of another node"
  },
  {
    name: "directory-is-shared",
    file: "storage/lockFile.ts",
    find: "BEGIN EXCLUSIVE",
    replace: "BEGIN",
    removes: "keeps others out of its directory"
  },
  {
    name: "used-after-a-failed-write",
    file: "storage/lifecycle.ts",
    find: "disable(\"an earlier write failed\")",
    replace: "undefined",
    removes: "refuses everything after a write has failed",
    test: "packages/storage/test/Disk.test.ts"
  },
  {
    name: "failed-sync-is-believed",
    file: "storage/fsyncPolicy.ts",
    find: "    if (error !== undefined) return Effect.fail(error)\n    this.#syncs",
    replace: "    this.#syncs",
    removes: "fails a write that could not be synced"
  },
  {
    name: "files-go-in-any-order",
    file: "storage/segment.ts",
    find: "    yield* disk.syncDirectory(dirname(path))\n",
    replace: "",
    removes: "makes sure that a file is gone before the next one goes"
  },
  {
    name: "state-that-no-snapshot-holds",
    file: "raft/roundTripCheck.ts",
    find: "    if (change !== undefined) throw new Rejection(change)\n",
    replace: "    if (change === \"\") throw new Rejection(change)\n",
    removes: "refuses a state that would not come back from a snapshot",
    test: "packages/raft/test/roundTripCheck.test.ts"
  },
  {
    name: "sqlite-does-not-sync",
    file: "storage/connection.ts",
    find: "PRAGMA synchronous = FULL",
    replace: "PRAGMA synchronous = NORMAL",
    removes: "syncs a transaction before it says that it is durable"
  },
  {
    name: "sqlite-file-is-shared",
    file: "storage/connection.ts",
    find: "acquireLock(path, lockOf(file))",
    replace: `new DatabaseSync(":memory:")`,
    removes: "keeps others from writing to its file",
    test: "packages/storage/test/SqliteCrash.test.ts"
  },
  {
    name: "slab-checksum-is-not-compared",
    file: "storage/tables.ts",
    find: "if (sum !== checksum(`entries ${first}`, bytes))",
    replace: "if (false)",
    removes: "compares the checksum of entries"
  },
  {
    name: "damage-is-taken-for-the-end-of-the-journal",
    file: "storage/connection.ts",
    find: "if (corruption !== undefined) throw new FailureError",
    replace: "if (false) throw new FailureError",
    removes: "refuses a journal that SQLite would read only in part"
  },
  {
    name: "backup-is-not-synced",
    file: "storage/Backup.ts",
    find: `    yield* file.sync
  }))`,
    replace: "  }))",
    removes: "syncs a backup before it gets its name"
  },
  {
    name: "backup-is-not-read-again",
    file: "storage/Backup.ts",
    find: "Effect.andThen(verify), ",
    replace: "",
    removes: "reads a backup again before it gets its name",
    test: "packages/storage/test/BackupAndRestore.test.ts"
  },
  {
    name: "copied-snapshot-is-replaced",
    file: "raft/snapshotExport.ts",
    find: "if (!isExporting) return undefined",
    replace: "if (isExporting || !isExporting) return undefined",
    removes: "keeps a snapshot as long as an operator copies it",
    test: "packages/raft/test/snapshotDownload.test.ts"
  },
  {
    name: "damaged-backup-is-restored",
    file: "storage/Backup.ts",
    find: "if (checksum !== description.checksum) return",
    replace: "if (checksum < 0) return",
    removes: "compares the checksum of a backup"
  },
  {
    name: "frame-checksum-is-not-compared",
    file: "transport/Frame.ts",
    find: "checksumOf(bytes, start, end) !== u32At(bytes, offset + 8)",
    replace: "end < start",
    removes: "compares the checksum of a frame"
  },
  {
    name: "record-that-is-being-written-is-damage",
    file: "storage/logScan.ts",
    find: "damage !== undefined && (yield* isWrittenSince(options, end))",
    replace: "damage === null",
    removes: "reads a record again that an inspection has seen before its node had written it",
    test: "packages/storage/test/Inspection.test.ts"
  }
]

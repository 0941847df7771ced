/** Mutants of the checks and limits of a SQL database's file. */
import type { Row } from "./Mutant.ts"

export const sqlStorage: ReadonlyArray<Row> = [
  {
    name: "corrupt-file-becomes-a-snapshot",
    file: "sql/snapshotProcess.ts",
    find: "if (finding === undefined) return",
    replace: "if (finding !== null) return",
    removes: "fails a snapshot whose database is corrupt",
    test: "packages/sql/test/internal/sqlite/files/fileGuard.corruption.system.test.ts"
  },
  {
    name: "vacuum-copies-a-corrupt-file",
    file: "sql/fileStore.ts",
    find: "assertPagesIntact(reader)",
    replace: "",
    removes: "checks a file's pages before VACUUM replaces it",
    test: "packages/sql/test/internal/sqlite/files/fileGuard.corruption.system.test.ts"
  },
  {
    name: "replaced-file-serves-reads",
    file: "sql/fileHealth.ts",
    find: "Effect.as(this.#verify, exit)",
    replace: "Effect.succeed(exit)",
    removes: "withholds a result that was read from a replaced file",
    test: "packages/sql/test/internal/sqlite/files/fileGuard.corruption.system.test.ts"
  },
  {
    name: "snapshot-carries-deleted-rows",
    file: "sql/snapshotReader.ts",
    find: "this.#scrubber?.scrub(first + at,",
    replace: "void (first + at,",
    removes: "zeroes the unused bytes of a snapshot's pages",
    test: "packages/sql/test/internal/sqlite/files/snapshotReader.test.ts"
  },
  {
    name: "overlapping-views-grow-the-wal",
    file: "sql/walLimit.ts",
    find: "this.#views.admission.closeUnsafe()",
    replace: "",
    removes: "holds back new views until the WAL is truncated",
    test: "packages/sql/test/internal/workers/walLimit.system.test.ts"
  },
  {
    name: "failed-copy-deletes-every-part",
    file: "storage/archive.ts",
    find: " && deletedBytes <= this.#draftBytes",
    replace: "",
    removes: "deletes only as much of the archive as a failed copy needs",
    test: "packages/storage/test/internal/archive/pruner.system.test.ts"
  },
  {
    name: "open-files-empty-the-archive",
    file: "storage/pruner.ts",
    find: "(isExhausted ? 0 : pending)",
    replace: "0",
    removes: "counts the space of deleted files that are still open",
    test: "packages/storage/test/internal/archive/pruner.system.test.ts"
  }
]

/** Mutants of SQL import, export and point-in-time recovery. */
import type { Row } from "./Mutant.ts"

export const sqlFiles: ReadonlyArray<Row> = [
  {
    name: "import-ignores-the-wal",
    file: "sql/sourceFile.ts",
    find: "if (walBytes !== 0 && !hasFrames(file)) return {",
    replace: "if (isWal) return {",
    removes: "imports the transactions in a source's WAL",
    test: "packages/sql/test/internal/sqlite/transfer/tasks.test.ts"
  },
  {
    name: "export-keeps-members-index-entries",
    file: "sql/tasks.ts",
    find: "database.exec(`REINDEX main.${quote(String(name))}`)",
    replace: "",
    removes: "rebuilds an exported index with SQLite's own functions",
    test: "test/upgrade/sqlExport.compat.test.ts"
  },
  {
    name: "export-replaces-a-file",
    file: "storage/NewFile.ts",
    find: "disk.link(temporary, target)",
    replace: "disk.rename(temporary, target)",
    removes: "keeps a file that appears at the target during an import or export",
    test: "packages/cli/test/internal/sql/transfer.system.test.ts"
  },
  {
    name: "recovery-includes-the-mistake",
    file: "sql/PointInTime.ts",
    find: "last: before - 1",
    replace: "last: before",
    removes: "stops a point-in-time recovery before the given entry",
    test: "packages/cli/test/internal/sql/pointInTime.system.test.ts"
  },
  {
    name: "recovery-accepts-another-clusters-backup",
    file: "sql/recoveryBase.ts",
    find: "origin !== logOrigin",
    replace: "false",
    removes: "rejects a backup of an earlier cluster with the same name in a point-in-time recovery",
    test: "packages/cli/test/internal/sql/pointInTime.system.test.ts"
  }
]

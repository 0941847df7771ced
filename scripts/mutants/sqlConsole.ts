/** Mutants of the SQL console and of the registry of running statements. */
import type { Row } from "./Mutant.ts"

export const sqlConsole: ReadonlyArray<Row> = [
  {
    name: "console-writes-by-default",
    file: "sql/operatorServer.ts",
    find: "(mayWrite ? readWrite : readOnly)",
    replace: "readWrite",
    removes: "keeps the console read-only without `--write`",
    test: "packages/cli/test/internal/console/command.system.test.ts"
  },
  {
    name: "proposed-write-is-cancelled",
    file: "sql/runningStatements.ts",
    find: "if (running.isProposed) return \"proposed\"",
    replace: "",
    removes: "reports a write as cancelled only if it was not proposed",
    test: "packages/sql/test/internal/member/observability/runningStatements.test.ts"
  }
]

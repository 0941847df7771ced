/** Mutants of the SQL statistics and the slow-statement log. */
import type { Row } from "./Mutant.ts"

export const sqlObservability: ReadonlyArray<Row> = [
  {
    name: "slow-log-shows-literals",
    file: "sql/redaction.ts",
    find: "const afterLiteral = endOfLiteral(text, start)",
    replace: "const afterLiteral = endOfLiteral(\"\", start)",
    removes: "replaces the literals of a slow statement",
    test: "packages/sql/test/internal/statements/parsing/redaction.test.ts"
  },
  {
    name: "slow-log-shows-invalid-sql",
    file: "sql/statementStats.ts",
    find: "isAccepted && kind !== \"commit\"",
    replace: "isAccepted || kind !== \"commit\"",
    removes: "only outlines a slow statement that SQLite has not accepted",
    test: "packages/sql/test/internal/member/observability/monitor.test.ts"
  },
  {
    name: "slow-log-floods",
    file: "sql/slowLog.ts",
    find: "this.#lines++",
    replace: "",
    removes: "limits the rate of the slow-statement log",
    test: "packages/sql/test/internal/member/observability/monitor.test.ts"
  }
]

/** Mutants of the replicated SQL database. */
import type { Row } from "./Mutant.ts"

export const sql: ReadonlyArray<Row> = [
  {
    name: "transaction-counts-whatever-it-saw",
    file: "sql/executor.ts",
    find: "return isUnchanged || digest(outcome) === step.resultDigest",
    replace: "return isUnchanged || step.resultDigest !== undefined",
    removes: "validates a transaction's reads at its position in the log",
    test: "packages/sql/test/engines.test.ts"
  },
  {
    name: "command-takes-others-back-with-it",
    file: "sql/executor.ts",
    find: "if (this.#isTransaction && !this.#connection.hasChangedPlans) continue",
    replace: "if (!this.#connection.hasChangedPlans) continue",
    removes: "reapplies the other commands of a batch after one command rolls back the whole batch",
    test: "packages/sql/test/engines.test.ts"
  },
  {
    name: "late-foreign-key-fails-other-commands",
    file: "sql/executor.ts",
    find: "this.#defersWork || all",
    replace: "all",
    removes: "commits the SQLite transaction after each command if foreign keys are deferred",
    test: "packages/sql/test/engines.test.ts"
  },
  {
    name: "what-was-tried-counts-for-another-command",
    file: "sql/openTransaction.ts",
    find: "one.sql === other.sql && ",
    replace: "",
    removes: "compares a command with its optimistic execution, even if a remote client reuses a seed",
    test: "packages/sql/test/engine.test.ts"
  },
  {
    name: "answer-is-foretold-for-another-place",
    file: "sql/speculativeExecution.ts",
    find: "&& speculation.base === this.#after",
    replace: "",
    removes: "discards a speculative result if another command was committed first",
    test: "packages/sql/test/localBackend.test.ts"
  },
  {
    name: "answer-is-foretold-behind-a-gap",
    file: "sql/speculativeExecution.ts",
    find: "pending.after === this.#indexes[offset - 1]",
    replace: "pending.after !== undefined",
    removes: "discards a speculative result if another command was committed inside the batch",
    test: "packages/sql/test/localBackend.test.ts"
  },
  {
    name: "rehearsal-counts-for-other-commands",
    file: "sql/executor.ts",
    find: "commands.every(isNext)",
    replace: "commands.some(isNext)",
    removes: "commits a speculative batch only if all of its commands are next in the log",
    test: "packages/sql/test/engine.test.ts"
  },
  {
    name: "query-overtakes-commands",
    file: "sql/openReplica.ts",
    find: "Effect.andThen(pipeline.drained, pool.read(request))",
    replace: "pool.read(request)",
    removes: "makes a query wait for the commands queued in the database thread",
    test: "packages/sql/test/file.test.ts"
  },
  {
    name: "database-of-another-log-is-taken-over",
    file: "sql/database.ts",
    find: "appliedIndex.log !== log && appliedIndex.index > 0",
    replace: "false",
    removes: "replaces a database that belongs to another log",
    test: "packages/sql/test/crashes.test.ts"
  },
  {
    name: "index-depends-on-the-time",
    file: "sql/sqliteConnection.ts",
    find: "isSchema && dependsOnTime(sql)",
    replace: "false",
    removes: "rejects an index that depends on the time of a statement",
    test: "packages/sql/test/commands.test.ts"
  },
  {
    name: "plans-follow-from-what-is-gone",
    file: "sql/sqliteConnection.ts",
    find: "this.database.exec(\"PRAGMA writable_schema = RESET\")",
    replace: "",
    removes: "plans queries from the current database contents, as a restarted node would",
    test: "packages/sql/test/engines.test.ts"
  },
  {
    name: "doubtful-write-is-sent-again",
    file: "sql/failover.ts",
    find: "head.error._tag === \"NotLeader\" || !isCommand ? 0 : undefined",
    replace: "0",
    removes: "does not retry a write that may have happened",
    test: "packages/sql/test/oneFault.test.ts"
  },
  {
    name: "rows-are-lost-with-an-answer",
    file: "sql/readConnections.ts",
    find: "if (number > stream.number) {",
    replace: "{",
    removes: "resends rows whose response was lost",
    test: "packages/sql/test/readerPool.test.ts"
  },
  {
    name: "pages-run-sql-in-the-name-of-their-visitors",
    file: "sql/route.ts",
    find: "request.headers[\"origin\"] !== undefined",
    replace: "false",
    removes: "rejects requests from browsers",
    test: "packages/sql/test/outside.test.ts"
  },
  {
    name: "other-members-keep-a-wrong-database",
    file: "sql/discardDiverged.ts",
    find: "return differing.includes(id) && ",
    replace: "return ",
    removes: "keeps its database if another member has diverged",
    test: "packages/sql/test/discardDiverged.test.ts"
  },
  {
    name: "changed-file-is-trusted-until-a-write",
    file: "sql/index.ts",
    find: "if (hadContent) yield* Effect.forkScoped(StartupSample.request(raft))",
    replace: "",
    removes: "checks its database for divergence after a restart, even without writes",
    test: "packages/sql/test/different.test.ts"
  },
  {
    name: "transaction-succeeds-before-its-late-checks",
    file: "sql/speculativeExecution.ts",
    find: " && first.isFinal",
    replace: "",
    removes: "does not return a speculative result before deferred foreign keys are checked",
    test: "packages/sql/test/localBackend.test.ts"
  }
]

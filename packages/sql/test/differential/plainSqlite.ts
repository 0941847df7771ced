/** The oracle of the differential test: Effect's `SqlClient` directly on `node:sqlite`. */
import { Effect, Stream } from "effect"
import { Reactivity } from "effect/reactivity"
import { SqlClient, SqlError, Statement } from "effect/sql"
import type { Connection } from "effect/sql/SqlConnection"
import { DatabaseSync, type SQLInputValue } from "node:sqlite"

/** The size limit of a command in the differential test. The oracle rejects larger parameters, as a member does. */
export const maxCommandBytes = 100_000

const inputOf = (param: unknown): SQLInputValue => {
  if (typeof param === "string" && param.length > maxCommandBytes) throw new Error("the parameter is too large")
  if (typeof param === "boolean") return BigInt(param)
  if (typeof param === "string" || typeof param === "number" || typeof param === "bigint") return param
  return param instanceof Uint8Array ? param : null
}

const attempt = <A>(work: () => A) =>
  Effect.try({
    try: work,
    catch: (error) => {
      const errno = error instanceof Error && "errcode" in error ? error.errcode : 1
      return new SqlError.SqlError({ reason: SqlError.classifySqliteError({ errno, message: String(error) }) })
    }
  })

export const plainSqlite = Effect.gen(function*() {
  const database = yield* Effect.acquireRelease(
    Effect.sync(() => new DatabaseSync(":memory:")),
    (database) => Effect.sync(() => database.close())
  )
  const rowsOf = (sql: string, params: ReadonlyArray<unknown>) => {
    const inputs = params.map(inputOf)
    const statement = database.prepare(sql)
    statement.setReadBigInts(true)
    return statement.all(...inputs)
  }
  const rollBack = () => void (database.isTransaction && database.exec("ROLLBACK"))
  const execute = (sql: string, params: ReadonlyArray<unknown>) => attempt(() => rowsOf(sql, params))
  const executeValues = (sql: string, params: ReadonlyArray<unknown>) =>
    Effect.map(execute(sql, params), (rows) => rows.map(Object.values))
  const connection: Connection = {
    execute,
    executeRaw: execute,
    executeUnprepared: execute,
    executeValues,
    executeValuesUnprepared: executeValues,
    executeStream: (sql, params) => Stream.fromIterableEffect(execute(sql, params)),
    // Outside a transaction, a batch is atomic.
    executeBatch: (statements) =>
      attempt(() => {
        const runAll = () => statements.map(([sql, params]) => rowsOf(sql, params))
        if (database.isTransaction || statements.length < 2) return runAll()
        database.exec("BEGIN")
        try {
          const results = runAll()
          database.exec("COMMIT")
          return results
        } finally {
          rollBack()
        }
      })
  }
  return yield* SqlClient.make({
    acquirer: Effect.succeed(connection),
    compiler: Statement.makeCompilerSqlite(),
    driver: "plain",
    spanAttributes: [],
    isTransaction: () => database.isTransaction,
    releaseSavepoint: (name) => `RELEASE SAVEPOINT ${name}`,
    onCommitFailure: () => Effect.sync(rollBack)
  }).pipe(Effect.provide(Reactivity.layer))
})

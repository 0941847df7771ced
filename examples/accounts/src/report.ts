/** Prints all accounts from a remote client: node src/report.ts URL… */
import { Config, Console, Effect, Layer, Stream } from "effect"
import { SqlClient } from "effect/sql"
import * as RemoteSql from "./RemoteSql.ts"

const print = Effect.gen(function*() {
  const sql = yield* SqlClient.SqlClient
  yield* Stream.runForEach(sql`SELECT id, owner, balance FROM accounts ORDER BY id`.stream, Console.log)
})

const database = Layer.unwrap(
  Effect.map(Config.NonEmptyString("SQL_TOKEN"), (token) => RemoteSql.layer(process.argv.slice(2), token))
)

await Effect.runPromise(Effect.provide(print, database))

/** Starts a sole node that applies the folder `drizzle` of the working directory, and prints the table `log`. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as Drizzle from "@effect-raft/sql/Drizzle"
import { Effect, Logger } from "effect"
import { SqlClient } from "effect/sql"
import { printResult } from "./printResult.ts"

const migrate = Drizzle.migrate({ migrationsFolder: "drizzle" })

await SqlClient.SqlClient.use((sql) => sql`SELECT step FROM log`.values).pipe(
  Effect.provide(RaftNode.layer([Sql.service()], { directory: "data", listen: "127.0.0.1:0", migrate })),
  Effect.match({ onSuccess: (rows) => rows.join(""), onFailure: ({ message }) => message }),
  Effect.flatMap((result) => printResult(result, false)),
  Effect.provide(Logger.layer([])),
  Effect.runPromise
)

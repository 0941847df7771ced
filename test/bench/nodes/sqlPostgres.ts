/**
 * The load generator for a PostgreSQL server, in its own process. It runs bursts on request.
 *
 *     node sqlPostgres.ts <url>
 */
import { PgClient } from "@effect/sql-pg"
import { Effect, Redacted } from "effect"
import * as Work from "./sqlWorkload.ts"

const [url = ""] = process.argv.slice(2)

const database = PgClient.layer({ url: Redacted.make(url), maxConnections: 64 })

await Effect.runPromise(Effect.provide(Work.serve, database))
process.exit()

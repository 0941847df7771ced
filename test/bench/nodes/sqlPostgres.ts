/**
 * The load generator for a PostgreSQL server, in its own process. It runs bursts on request.
 *
 *     node sqlPostgres.ts <url> [wide]
 */
import { PgClient } from "@effect/sql-pg"
import { Effect, Redacted } from "effect"
import * as Orders from "./sqlOrders.ts"
import * as SqlSchema from "./sqlSchema.ts"
import * as Work from "./sqlWorkload.ts"

const [url = "", schema] = process.argv.slice(2)

// Connections stay open while the other subjects are measured.
const database = PgClient.layer({ url: Redacted.make(url), maxConnections: 64, idleTimeout: "1 hour" })

const program = Effect.andThen(
  Work.prepare(SqlSchema.extend(SqlSchema.postgres, schema)),
  Effect.flatMap(Orders.postgres, (orders) => Work.serve(orders, { "remote-orders": orders }))
)

await Effect.runPromise(Effect.provide(program, database))
process.exit()

/** Runs Kysely's migrator, and tells a rollback from a migration that is left pending. */
import * as Realms from "effect-raft/shared/Realms"
import * as Effect from "effect/Effect"
import { Migrator } from "effect/sql"
import type * as Kysely from "kysely/migration"

const failed = (subject: string, cause: unknown) =>
  new Migrator.MigrationError({ kind: "Failed", message: `${subject}: ${Realms.messageOf(cause)}`, cause })

const calling = <A>(call: () => Promise<A>) =>
  Effect.tryPromise({ try: call, catch: (cause) => failed("the migrator failed", cause) })

export const migrate = Effect.fnUntraced(function*(migrator: Kysely.Migrator) {
  const { error, results } = yield* calling(() => migrator.migrateToLatest())
  const name = results?.find(({ status }) => status === "Error")?.migrationName
  if (name !== undefined) return yield* failed(`the migration ${name} failed`, error)
  if (results !== undefined && error === undefined) return
  // Kysely rejects a database with a migration that it does not know, but an older release must start on it.
  const pending = (yield* calling(() => migrator.getMigrations())).filter(({ executedAt }) => executedAt === undefined)
  if (pending.length > 0) return yield* failed(`cannot apply ${pending.map(({ name }) => name).join(", ")}`, error)
})

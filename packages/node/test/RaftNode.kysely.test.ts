/** Kysely's migrator, which returns its errors, as the option `migrate`. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as Kysely from "@effect-raft/sql/Kysely"
import { expect, it } from "@effect/vitest"
import { Cause, Effect, Layer } from "effect"
import { sql } from "kysely"
import { type Migration, Migrator } from "kysely/migration"

const good: Migration = { up: async (db) => void await sql`CREATE TABLE IF NOT EXISTS t (n)`.execute(db) }
const bad: Migration = { up: (db) => db.schema.dropTable("typo").execute() }

const release = (migrations: Record<string, Migration>) =>
  Effect.flatMap(
    Kysely.make(),
    (db) =>
      Effect.promise(() => new Migrator({ db, provider: { getMigrations: async () => migrations } }).migrateToLatest())
  )

it.effect.each([
  { name: "a new migration", next: { a: good, c: good, d: good }, outcome: /^started$/ },
  { name: "a rollback", next: { a: good }, outcome: /^started$/ },
  { name: "an error", next: { a: good, c: good, d: bad }, outcome: /the migration d failed: no such table: typo/ },
  { name: "a merge", next: { a: good, b: good, c: good }, outcome: /the migrator failed: .* b was found/ }
])("starts only if no migration is left pending: $name", ({ next, outcome }) =>
  Effect.gen(function*() {
    const migrate = Effect.andThen(release({ a: good, c: good }), release(next))
    const exit = yield* Effect.exit(Layer.build(RaftNode.layerMemory([Sql.service()], { migrate })))
    expect(exit._tag === "Success" ? "started" : Cause.pretty(exit.cause)).toMatch(outcome)
  }))

/** Kysely's migrator as the option `migrate`. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as Kysely from "@effect-raft/sql/Kysely"
import { expect, it } from "@effect/vitest"
import { Cause, Effect, Layer, type Scope } from "effect"
import type { SqlClient } from "effect/sql"
import { sql } from "kysely"
import { type Migration, Migrator } from "kysely/migration"

const good: Migration = { up: async (db) => void await sql`CREATE TABLE IF NOT EXISTS t (n)`.execute(db) }
const bad: Migration = { up: (db) => db.schema.dropTable("typo").execute() }

type Migrations = Record<string, Migration>

const migratorOf = (migrations: Migrations) =>
  Effect.map(Kysely.make(), (db) => new Migrator({ db, provider: { getMigrations: async () => migrations } }))

const release = (migrations: Migrations) => Effect.flatMap(migratorOf(migrations), Kysely.migrate)

const start = (next: Effect.Effect<unknown, unknown, SqlClient.SqlClient | Scope.Scope>) => {
  const migrate = Effect.andThen(release({ a: good, c: good }), next)
  return Effect.matchCause(Layer.build(RaftNode.layerMemory([Sql.service()], { migrate })), {
    onSuccess: () => "started",
    onFailure: Cause.pretty
  })
}

const releases: ReadonlyArray<{ name: string; next: Migrations; outcome: RegExp }> = [
  { name: "a restart", next: { a: good, c: good }, outcome: /^started$/ },
  { name: "a new migration", next: { a: good, c: good, d: good }, outcome: /^started$/ },
  { name: "a rollback", next: { a: good }, outcome: /^started$/ },
  { name: "an error", next: { a: good, c: good, d: bad }, outcome: /the migration d failed: no such table: typo/ },
  { name: "a merge", next: { a: good, b: good, c: good }, outcome: /cannot apply b: .* b was found/ },
  { name: "a renamed file", next: { a: good, c2: good, d: good }, outcome: /cannot apply c2, d: .* c is missing/ },
  { name: "a deleted file", next: { c: good, d: good }, outcome: /cannot apply d: .* a is missing/ }
]

it.effect.each(releases)(
  "starts only if no migration is left pending: $name",
  ({ next, outcome }) => Effect.map(start(release(next)), (actual) => expect(actual).toMatch(outcome))
)

it.effect.each(releases)(
  "refuses the migrator's own result, and names the remedy: $name",
  ({ next }) =>
    Effect.gen(function*() {
      const migrate = Effect.flatMap(migratorOf(next), (migrator) => Effect.promise(() => migrator.migrateToLatest()))
      expect(yield* start(migrate)).toContain("Kysely.migrate(migrator)")
    })
)

it.effect("accepts the result of another migrator", () =>
  Effect.map(start(Effect.succeed({ results: [], applied: 0 })), (actual) => expect(actual).toBe("started")))

/** Runs Effect's `Migrator`, which by itself skips every migration whose ID is not above the last applied one. */
import * as Effect from "effect/Effect"
import { Migrator, SqlClient, type SqlError } from "effect/sql"

export interface Options<R> extends Pick<Migrator.MigratorOptions<R>, "loader" | "table"> {}

type Applied = ReadonlyArray<readonly [id: number, name: string]>

const skipped = ([id, name]: Migrator.ResolvedMigration, last: number, table: string, recorded: string | undefined) =>
  new Migrator.MigrationError({
    kind: "BadState",
    message: recorded === undefined
      ? `the migration ${id}_${name} would never run, because ${last} has been applied. Give it an ID above ${last}. ` +
        `If the database has its changes already, insert its ID and name into ${table} instead`
      : `the migration ${id}_${name} would never run, because ${id}_${recorded} has been applied. If it is that ` +
        `migration, restore its name. Otherwise give it an ID above ${last}`
  })

export const run = <R>(
  { loader, table = "effect_sql_migrations" }: Options<R>
): Effect.Effect<Applied, Migrator.MigrationError | SqlError.SqlError, SqlClient.SqlClient | R> => {
  // The migrator runs its loader in its transaction, after it has created the table.
  const checked = Effect.gen(function*() {
    const sql = yield* SqlClient.SqlClient
    const rows = yield* Effect.mapError(
      sql<{ readonly id: number | bigint; readonly name: string }>`SELECT migration_id AS id, name FROM ${sql(table)}`
        .withoutTransform,
      (cause) => new Migrator.MigrationError({ kind: "Failed", message: `cannot read ${table}`, cause })
    )
    const names = new Map(rows.map(({ id, name }) => [Number(id), name]))
    const last = Math.max(...names.keys())
    const migrations = yield* loader
    const missed = migrations.find(([id, name]) => id <= last && names.get(id) !== name)
    return missed === undefined ? migrations : yield* skipped(missed, last, table, names.get(missed[0]))
  })
  return Migrator.make({})({ loader: checked, table })
}

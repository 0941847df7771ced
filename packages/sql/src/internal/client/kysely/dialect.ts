/** Kysely's SQLite dialect, adapted to a database that many processes share. */
import {
  type Dialect,
  type Driver,
  type Kysely,
  type MigrationLockOptions,
  sql,
  SqliteAdapter,
  SqliteIntrospector,
  SqliteQueryCompiler
} from "kysely"
import { own } from "./driver.ts"

class Adapter extends SqliteAdapter {
  override get supportsMultipleConnections(): boolean {
    return true
  }

  /** Makes Kysely's migrator read its table and migrate in one transaction, so concurrent migrators need no lock. */
  override get supportsTransactionalDdl(): boolean {
    return true
  }

  override async acquireMigrationLock(db: Kysely<unknown>, options: MigrationLockOptions): Promise<void> {
    if (db.isTransaction) return
    // Compile the name, because a plugin may change it.
    const table = sql.table(options.lockTable).compile(db).sql
    await db.getExecutor().provideConnection((each) => own(each).beginMigration(table, options.lockRowId))
  }

  override async releaseMigrationLock(db: Kysely<unknown>): Promise<void> {
    await db.getExecutor().provideConnection((each) => own(each).endMigration())
  }
}

class Introspector extends SqliteIntrospector {
  override async getTables(...options: Parameters<SqliteIntrospector["getTables"]>) {
    return (await super.getTables(...options)).filter(({ name }) => !name.startsWith("effect_raft"))
  }
}

export const make = (driver: Driver): Dialect => ({
  createDriver: () => driver,
  createAdapter: () => new Adapter(),
  createIntrospector: (database) => new Introspector(database),
  createQueryCompiler: () => new SqliteQueryCompiler()
})

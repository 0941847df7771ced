/** Kysely's SQLite dialect, adapted to a database that many processes share. */
import { type Dialect, type Driver, SqliteAdapter, SqliteIntrospector, SqliteQueryCompiler } from "kysely"

class Adapter extends SqliteAdapter {
  override get supportsMultipleConnections(): boolean {
    return true
  }

  /** Makes Kysely's migrator read its table and migrate in one transaction, so concurrent migrators need no lock. */
  override get supportsTransactionalDdl(): boolean {
    return true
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

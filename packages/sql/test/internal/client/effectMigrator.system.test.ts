import * as Sql from "@effect-raft/sql"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Migrator, SqlClient } from "effect/sql"
import { backends } from "../../backends.ts"

const loaderOf = (...names: ReadonlyArray<string>) =>
  Migrator.fromRecord(
    Object.fromEntries(
      names.map((name) => [name, SqlClient.SqlClient.use((sql) => sql`CREATE TABLE ${sql(name)} (id)`)])
    )
  )
const migrate = (...names: ReadonlyArray<string>) => Sql.migrate({ loader: loaderOf(...names) })

it.live.each(backends)("no migration is skipped on %s, and a rollback starts", ([, backend]) =>
  Effect.gen(function*() {
    yield* Migrator.make({})({ loader: loaderOf("1_a") })
    assert.deepStrictEqual(yield* migrate("1_a", "3_c"), [[3, "c"]])
    assert.match((yield* Effect.flip(migrate("1_a", "2_b", "3_c", "4_d"))).message, /2_b would never run.*above 3/)
    assert.match((yield* Effect.flip(migrate("1_a", "3_b", "4_c"))).message, /3_b would never run, because 3_c/)
    assert.deepStrictEqual(yield* migrate("1_a", "3_c", "4_d", "5_b"), [[4, "d"], [5, "b"]])
    assert.deepStrictEqual(yield* migrate("1_a"), [])
  }).pipe(Effect.provideServiceEffect(SqlClient.SqlClient, backend)))

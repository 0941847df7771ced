import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { MemoryNetwork } from "effect-raft"
import { SqlClient } from "effect/sql"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { withPurpose } from "../../../../src/internal/client/connection/sqlClient.ts"
import { members, start } from "../../../nodes.ts"

it.live("an ORM's concurrent transactions all commit, although together they exceed maxRequestBytes", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const network = Layer.succeedContext(yield* Layer.build(MemoryNetwork.layer()))
    const nodes = yield* Effect.forEach(members, ({ id }) => start(directory, network, id), { concurrency: 3 })
    const { sql } = nodes[0]!
    yield* sql`CREATE TABLE files (size INTEGER)`
    const insert = withPurpose("interactive", sql`INSERT INTO files VALUES (length(${new Uint8Array(1_000_000)}))`)
    const inserts = Effect.all(Array.from({ length: 20 }, () => insert), { concurrency: "unbounded" })
    yield* Effect.provideService(inserts, SqlClient.SqlClient, sql)
    assert.deepStrictEqual(yield* sql`SELECT count(*) AS n FROM files`, [{ n: 20 }])
  }))

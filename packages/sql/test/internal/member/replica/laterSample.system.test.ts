/** At feature level 4, only the empty command takes a content sample, and that sample still finds a changed row. */
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { PersistedQueue } from "effect/persistence"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { vi } from "vitest"
import { eventually } from "../../../../../../test/fixtures/eventually.ts"
import { LaterSample } from "../../../../src/internal/member/replica/laterSample.ts"
import { SelfRepair } from "../../../../src/internal/member/replica/selfRepair.ts"
import { decode, isSample, maySample } from "../../../../src/internal/statements/protocol/commandCodec.ts"
import { clientOf, serve } from "../../../route.ts"
import { cluster } from "../../../runaway.ts"

it.live("no request's entry may take a sample, not even the first after a start", () =>
  Effect.gen(function*() {
    using applied = vi.spyOn(LaterSample.prototype, "beforeApply")
    const { start } = yield* cluster(["n1"])
    const first = yield* start("n1")
    yield* Effect.andThen(first.sql`CREATE TABLE t (n)`, first.stop)
    const { provide, sql } = yield* start("n1")
    yield* sql`INSERT INTO t VALUES ('lone')`
    yield* sql.withTransaction(sql`INSERT INTO t VALUES ('transaction')`)
    const remote = yield* clientOf({ urls: [yield* serve(sql, { allows: ["read", "change"] })] })
    yield* remote`INSERT INTO t VALUES ('remote')`
    const queues = yield* provide(Layer.build(SqlQueue.layer()))
    const queue = yield* Effect.provide(PersistedQueue.make({ name: "jobs", schema: Schema.String }), queues)
    yield* queue.offer("a receipt")
    yield* sql`VACUUM`

    const entries = applied.mock.calls.flatMap(([commands]) => commands.map(({ payload }) => payload))
    const marked = entries.filter((bytes) => !maySample(bytes)).map((bytes) => Buffer.from(bytes).toString()).join()
    for (const text of ["CREATE TABLE t", "lone", "transaction", "remote", "a receipt"]) assert.include(marked, text)
    // The first entry sets up the empty database, and may be proposed before the cluster has a level.
    const [setup] = entries
    const sampling = entries.filter((bytes) =>
      maySample(bytes) && !isSample(bytes) && Buffer.compare(bytes, setup!) !== 0
    )
    assert.deepStrictEqual(sampling.map(decode), [])
  }).pipe(Effect.scoped))

it.live("a changed row is detected and repaired after one write to another table", () =>
  Effect.gen(function*() {
    const { directory, start } = yield* cluster(["n1", "n2", "n3"])
    const [n1, , n3] = yield* Effect.all([start("n1"), start("n2"), start("n3")], { concurrency: 3 })
    yield* n1.sql`CREATE TABLE t (n); CREATE TABLE other (n); INSERT INTO t VALUES (1)`
    yield* Effect.andThen(n3.sql`SELECT * FROM t`, n3.stop)
    const file = join(directory, "n3.db")
    const database = new DatabaseSync(file)
    database.exec("UPDATE t SET n = 2")
    database.close()

    // Disable the check at startup, which would find the change without a write.
    const { run } = SelfRepair.prototype
    using spy = vi.spyOn(SelfRepair.prototype, "run")
    spy.mockImplementation(function(this: SelfRepair, node, _, diskBytes) {
      return run.call(this, node, false, diskBytes)
    })
    const { sql } = yield* start("n3")
    yield* eventually("n1 answers a query", n1.sql`SELECT * FROM other`)
    yield* n1.sql`INSERT INTO other VALUES (1)`
    yield* eventually("the member sets its file aside", () => existsSync(`${file}-raft-replaced-1`), { every: 50 })
    assert.deepStrictEqual(yield* eventually("n3 answers a query", sql`SELECT n FROM t`, { every: 50 }), [{ n: 1 }])
  }).pipe(Effect.scoped))

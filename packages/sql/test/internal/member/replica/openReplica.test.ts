/** An in-memory database on a Node release before 24.16, which cannot serialize it. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as RunningClock from "@effect-raft/testing/RunningClock"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Stream } from "effect"
import { SqlClient } from "effect/sql"
import { DatabaseSync } from "node:sqlite"

const olderNode = Layer.effectDiscard(Effect.suspend(() => {
  const methods = Object.getOwnPropertyDescriptors(DatabaseSync.prototype)
  for (const name of ["serialize", "deserialize"]) Reflect.deleteProperty(DatabaseSync.prototype, name)
  return Effect.addFinalizer(() => Effect.sync(() => Object.defineProperties(DatabaseSync.prototype, methods)))
}))

it.effect("a stream fails permanently and names the Node version, and other statements still work", () =>
  Effect.gen(function*() {
    const sql = yield* SqlClient.SqlClient
    yield* sql`CREATE TABLE t (n INTEGER)`
    const { reason } = yield* Effect.flip(Stream.runDrain(sql`SELECT n FROM t`.stream))
    assert.deepStrictEqual([reason._tag, reason.isRetryable], ["UnknownError", false])
    assert.include(reason.message, "Upgrade to Node 26.15")
    yield* sql.withTransaction(sql`INSERT INTO t VALUES (1)`)
    assert.deepStrictEqual(yield* sql`SELECT n FROM t`, [{ n: 1 }])
  }).pipe(Effect.provide(Layer.provide(RaftNode.layerMemory([Sql.service()]), [olderNode, RunningClock.layer]))))

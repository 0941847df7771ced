/** What the caller of a failed transaction can see of a commit that was in flight. */
import { TestCluster } from "@effect-raft/testing"
import { afterEach, assert, it, vi } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import { SqlClient } from "effect/sql"
import { HotStatements } from "../../../../src/internal/member/transactions/hotStatements.ts"
import { memberLayer } from "../../../memberLayer.ts"

afterEach(() => void vi.restoreAllMocks())

it.effect("after the last retry, a conflict replaces an application's error that carries uncommitted rows", () =>
  TestCluster.scenario(
    (options) => memberLayer({ ...options, file: ":memory:", retries: 1 }),
    (cluster) =>
      cluster.leader.run(Effect.gen(function*() {
        const sql = yield* SqlClient.SqlClient
        yield* sql`CREATE TABLE t (id INTEGER PRIMARY KEY, parent REFERENCES t DEFERRABLE INITIALLY DEFERRED)`
        yield* cluster.network.change({ delay: [2, 2] })
        // As under contention, each transaction takes a turn and runs on top of the commits in flight.
        vi.spyOn(HotStatements.prototype, "needsTurn").mockReturnValue(true)
        const outside = yield* Effect.context<never>()
        const seen: Array<unknown> = []
        let hasConflicted = false
        const attempt = Effect.gen(function*() {
          // The writer's commit fails, because its row violates the deferred foreign key.
          const inserted = Latch.makeUnsafe()
          const insert = Effect.all([sql`INSERT INTO t VALUES (7, -1)`, inserted.open, Effect.sleep(5)])
          const writer = yield* Effect.forkChild(Effect.setContext(sql.withTransaction(insert), outside))
          const rows = yield* inserted.whenOpen(sql`SELECT id FROM t`.values)
          seen.push(rows)
          yield* Fiber.await(writer)
          // In the last attempt, a further statement detects the conflict before the transaction ends.
          if (seen.length === 2) hasConflicted = yield* Effect.isFailure(sql`SELECT count(*) FROM t`)
          return yield* Effect.fail({ rows })
        })
        const error = yield* Effect.flip(sql.withTransaction(attempt))
        assert.deepStrictEqual(seen, [[[7]], [[7]]])
        assert.isTrue(hasConflicted)
        assert.isEmpty(yield* sql`SELECT id FROM t`)
        assert.nestedPropertyVal(error, "reason._tag", "SerializationError")
      }))
  ))

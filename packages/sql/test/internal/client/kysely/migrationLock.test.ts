/** The migration lock, in virtual time. */
import { TestCluster } from "@effect-raft/testing"
import { expect, it } from "@effect/vitest"
import { Duration, Effect, Option } from "effect"
import { SqlClient } from "effect/sql"
import { acquire } from "../../../../src/internal/client/kysely/migrationLock.ts"
import { memberLayer } from "../../../memberLayer.ts"

it.effect("the lock is taken from a dead holder but not from a live one, and its loss is reported", () =>
  TestCluster.scenario(
    (options) => memberLayer({ ...options, file: ":memory:" }),
    (cluster) =>
      cluster.leader.run(Effect.scoped(Effect.gen(function*() {
        const sql = yield* SqlClient.SqlClient
        yield* sql`CREATE TABLE locks AS SELECT 'row' AS id, 'by a dead process' AS is_locked`
        const [time, { check }] = yield* Effect.timed(acquire("locks", "row"))
        expect(Duration.toSeconds(time)).toBeCloseTo(33, -1)
        expect(Option.isNone(yield* Effect.timeoutOption(Effect.scoped(acquire("locks", "row")), 40_000))).toBe(true)
        yield* check
        yield* sql`UPDATE locks SET is_locked = 0`
        expect((yield* Effect.flip(Effect.delay(check, 2000))).message).toContain("took over")
      })))
  ))

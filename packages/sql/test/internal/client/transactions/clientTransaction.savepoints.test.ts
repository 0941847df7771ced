/** The savepoints of nested transactions and SQL strings, while another transaction has a reservation. */
import { TestCluster } from "@effect-raft/testing"
import * as RunningClock from "@effect-raft/testing/RunningClock"
import { assert, it } from "@effect/vitest"
import { Duration, Effect, Fiber, Latch } from "effect"
import { Reactivity } from "effect/reactivity"
import { SqlClient } from "effect/sql"
import * as Client from "../../../../src/internal/client/connection/sqlClient.ts"
import * as Route from "../../../../src/internal/member/remote/route.ts"
import { memberLayer } from "../../../memberLayer.ts"
import { startMember } from "../../../singleMember.ts"

const insert = (value: string) => `INSERT INTO t VALUES ('${value}')`

it.effect.each(
  [
    ["nested", "SAVEPOINT", []],
    ["nested", "second", []],
    ["nested", "RELEASE", ["first", "second"]],
    ["string", "SAVEPOINT", []],
    ["string", "second", []],
    ["string", "RELEASE", ["first", "second"]]
  ] as const
)("a timeout is punctual and atomic (%s, blocked at %s)", ([form, blocked, kept]) =>
  TestCluster.scenario(
    (options) => memberLayer({ ...options, file: ":memory:", reservationLease: "1 minute" }),
    (cluster) =>
      cluster.leader.run(
        Effect.gen(function*() {
          const member = yield* SqlClient.SqlClient
          yield* member`CREATE TABLE t (n)`
          const [requested, reserved] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
          const holder = Client.withPurpose(
            "interactive",
            Effect.all([member`SELECT 1`, reserved.open, Effect.sleep(9000)])
          )
          yield* Effect.forkChild(requested.whenOpen(holder))
          const { backend } = Route.members.get(member)!
          const sql = yield* Client.make(
            {
              ...backend,
              execute: (transaction, request) =>
                Effect.andThen(
                  request.sql.includes(blocked) ? Effect.andThen(requested.open, reserved.await) : Effect.void,
                  backend.execute(transaction, request)
                )
            },
            { retries: 0 }
          )
          const texts = ["first", "second"].map(insert)
          const work: Effect.Effect<unknown, unknown> = form === "string"
            ? sql.unsafe(texts.join(";"))
            : sql.withTransaction(Effect.forEach(texts, (text) => sql.unsafe(text)))
          yield* sql.withTransaction(Effect.gen(function*() {
            yield* sql.unsafe(insert("outer"))
            for (const each of [work, sql`SELECT 1`]) {
              const [time] = yield* Effect.timed(Effect.timeoutOption(each, 2000))
              assert.isBelow(Duration.toMillis(time), 3000)
            }
          }))
          assert.deepStrictEqual((yield* sql`SELECT n FROM t`.values).flat(), ["outer", ...kept])
        }).pipe(Effect.provide(Reactivity.layer))
      )
  ))

it.effect("a nested rollback undoes the statements that are still queued, and no later statement", () =>
  Effect.gen(function*() {
    const sql = yield* startMember()
    yield* sql`CREATE TABLE t (n)`
    const queued = Effect.forEach(
      [`${insert("a")}; ${insert("b")}`, insert("c"), insert("d")],
      (text) => Effect.forkScoped(sql.unsafe(text), { startImmediately: true })
    )
    yield* sql.withTransaction(Effect.gen(function*() {
      const fibers = yield* Effect.flip(sql.withTransaction(Effect.flip(queued)))
      yield* sql.unsafe(insert("later"))
      if (Array.isArray(fibers)) yield* Fiber.joinAll(fibers)
    }))
    assert.deepStrictEqual(yield* sql`SELECT n FROM t`.values, [["later"]])
  }).pipe(Effect.scoped, Effect.provide(RunningClock.layer)))

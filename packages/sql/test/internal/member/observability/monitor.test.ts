/** A member's SQL statistics and its slow-statement log, in virtual time. */
import * as Sql from "@effect-raft/sql"
import { TestCluster } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Logger, Metric, References } from "effect"
import { Locks, type Raft, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { SqlClient } from "effect/sql"
import { TestClock } from "effect/testing"
import * as Monitor from "../../../../src/internal/member/observability/monitor.ts"
import { RunningStatements, Source } from "../../../../src/internal/member/observability/runningStatements.ts"
import { maxLines, period } from "../../../../src/internal/member/observability/slowLog.ts"
import type { Backend } from "../../../../src/internal/statements/backend.ts"
import type { Outcome } from "../../../../src/internal/statements/protocol/statement.ts"
import { request } from "../../../OneDatabase.ts"

/** A monitor over a backend whose reads take the given time. */
const fake = Effect.fnUntraced(function*(options: Monitor.Options = {}) {
  const lines: Array<Readonly<Record<string, unknown>>> = []
  const logger = Logger.make(({ fiber, message }) => {
    lines.push({ message: String(message), ...fiber.getRef(References.CurrentLogAnnotations) })
  })
  const statements = yield* Effect.clockWith((clock) => Effect.succeed(new RunningStatements(clock)))
  const monitor = yield* Monitor.make({ statements, file: undefined, runningQueries: () => 1 }, options)
  yield* Effect.forkScoped(Effect.provide(monitor.run, Logger.layer([logger])))
  const unused = () => Effect.die("unused")
  const start = (sql: string, millis: number, outcome: Outcome = { rows: [] }) => {
    const read = () => Effect.as(Effect.sleep(millis), outcome)
    const backend: Backend = {
      read,
      catchUp: unused,
      execute: unused,
      check: unused,
      forget: unused,
      commit: unused,
      view: unused
    }
    return Effect.forkChild(statements.wrap(monitor.wrap(backend)).read({ ...request(sql), params: ["secret"] }, {}))
  }
  return { lines, start, details: monitor.details }
})

describe("the slow-statement log", () => {
  it.effect("has the statements from the threshold on, without values", () =>
    Effect.gen(function*() {
      const { lines, start } = yield* fake({ slowStatementThreshold: "2 seconds" })
      yield* start("SELECT 'fast'", 1999)
      yield* Effect.annotateLogs(start("SELECT a FROM t WHERE a IN (?, 'secret')", 2000), { user: "secret" })
      yield* start("SELECT a FROM t WHERE a = \"secret\"", 3000, { rejection: { errcode: 1, message: "secret" } })
      yield* start("SELECT count(*) FROM t", 4000, { rejection: { errcode: 9, message: "" } })
      yield* TestClock.adjust(5000)
      const line = { message: "slow SQL statement", kind: "read", source: "application" }
      assert.deepStrictEqual(lines, [
        { ...line, sql: "SELECT a FROM t WHERE a IN (?, ?)", millis: 2000, outcome: "ok" },
        { ...line, sql: "SELECT … FROM t …", millis: 3000, outcome: "error" },
        { ...line, sql: "SELECT count(*) FROM t", millis: 4000, outcome: "timeout" }
      ])
    }))

  it.effect("summarizes a flood, which still fits the status", () =>
    Effect.gen(function*() {
      const { details, lines, start } = yield* fake()
      const escaped = `SELECT "${"\\".repeat(1000)}"`
      for (let i = 0; i < 200; i++) yield* Effect.provideService(start(escaped, 1000), Source, "\"".repeat(1000))
      yield* start("SELECT slowest", 3000)
      yield* TestClock.adjust(2000)
      assert.isBelow(JSON.stringify(details()).length, 4000)
      yield* start("SELECT later", 2000)
      yield* TestClock.adjust(period)
      assert.lengthOf(lines, maxLines + 1)
      assert.include(lines.at(-1), {
        message: "slowest of 182 more slow SQL statements in the last minute",
        sql: "SELECT slowest"
      })
      assert.include(details(), { slowStatements: 202 })
      yield* start("SELECT again", 1000)
      yield* TestClock.adjust(2000)
      assert.include(lines.at(-1), { sql: "SELECT again" })
    }))

  it.effect("rejects an invalid threshold", () =>
    Effect.gen(function*() {
      const exit = yield* Effect.exit(fake({ slowStatementThreshold: 0 }))
      assert.match(Exit.isFailure(exit) ? String(exit.cause) : "", /slowStatementThreshold must be a positive duration/)
    }))
})

it.effect("the status has the waiting queries, and the latency of the last 5 minutes", () =>
  Effect.gen(function*() {
    const { details, start } = yield* fake()
    for (let i = 0; i < 100; i++) yield* start("SELECT 1", i < 98 ? 10 : 800)
    yield* TestClock.adjust(1)
    assert.include(details(), { waitingQueries: 99 })
    yield* TestClock.adjust("4 minutes")
    // The buckets are 6.4 to 12.8 ms, and 409.6 ms to the maximum.
    assert.deepNestedInclude(details(), {
      waitingQueries: 0,
      "latency.read": { count: 100, p50Millis: 9.665, p99Millis: 604.8 }
    })
    yield* TestClock.adjust("61 seconds")
    assert.deepNestedInclude(details(), { "latency.read": { count: 0, p50Millis: null, p99Millis: null } })
  }))

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))

/** The sum over all nodes of each SQL counter, and of the count of each latency histogram. */
const totals = Effect.map(Metric.snapshot, (all) => {
  const sums: Record<string, number> = {}
  for (const { attributes, id, state } of all) {
    const name = attributes?.["kind"] ?? id.replace("effect_raft_sql_", "")
    if (id.startsWith("effect_raft_sql_") && "count" in state) sums[name] = (sums[name] ?? 0) + Number(state.count)
  }
  return sums
})

const readOnly = (options: Raft.Options) =>
  Replicated.node([Locks.layer, Sql.service({ file: ":memory:", allows: ["read"] })], options)

it.effect("a mixed cluster counts the conflicts and retries of members and remote clients", () =>
  TestCluster.scenario(readOnly, ({ leader, network }) =>
    Effect.gen(function*() {
      const local = yield* leader.run(SqlClient.SqlClient.useSync((sql) => sql))
      const remote = Context.get(
        yield* Layer.build(
          Sql.layerClient().pipe(
            Layer.provide(Replicated.client([Sql.Remote], { members })),
            Layer.provide(Layer.succeed(Transport, Transport.of({ join: network.join })))
          )
        ),
        SqlClient.SqlClient
      )
      yield* local`CREATE TABLE t AS SELECT 0 AS a`
      /** Runs a transaction whose first two attempts conflict. */
      const contend = (sql: SqlClient.SqlClient, last: string) => {
        let attempts = 0
        const interfere = Effect.updateContext(
          local`UPDATE t SET a = a + 1`,
          (services: Context.Context<never>) => Context.omit(local.transactionService)(services)
        )
        return sql.withTransaction(Effect.gen(function*() {
          yield* sql`SELECT a FROM t`
          if (attempts++ < 2) yield* interfere
          yield* sql.unsafe(last)
        }))
      }
      yield* contend(local, "UPDATE t SET a = 0")
      assert.include(yield* totals, { conflicts_total: 2, retries_total: 2, transaction: 6 })
      yield* contend(remote, "SELECT 1")
      yield* remote`SELECT a FROM t`
      assert.include(yield* totals, { conflicts_total: 4, retries_total: 4, transaction: 12, read: 1 })
    })))

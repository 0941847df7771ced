/** SQL, a typed service and a slow part on one cluster are linearizable together, for local and remote clients. */
import * as Sql from "@effect-raft/sql"
import { TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Random, Schema } from "effect"
import { type Raft, Replicated } from "effect-raft"
import { Busy, Unknown } from "effect-raft/RaftError"
import { SqlClient, type SqlError } from "effect/sql"
import * as Seeds from "../../../test/fixtures/Seeds.ts"
import * as RunCounts from "../../testing/test/RunCounts.ts"
import * as SlowSum from "./SlowSum.ts"

class Counter extends Replicated.Service<Counter>()("test/Counter", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int }) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}) {
  static readonly layer = Counter.toLayer(0, {
    Add: (total, { amount }) => [total + amount, total + amount],
    Total: (total) => total
  })
}

/** Adds to one of three sums and returns it. An amount of 0 is a query, and in SQL 2 is an interactive transaction. */
interface Action {
  readonly target: "typed" | "part" | "sql"
  readonly amount: number
}

class Sums
  extends Context.Service<Sums, (action: Action) => Effect.Effect<unknown, Replicated.RequestError>>()("Sums")
{}

const inSql = (sql: SqlClient.SqlClient, amount: number): Effect.Effect<number, SqlError.SqlError> => {
  const create = sql`CREATE TABLE IF NOT EXISTS t AS SELECT 0 AS n`
  const select = Effect.map(sql<{ n: number }>`SELECT n FROM t`, ([row]) => row!.n)
  if (amount === 0) return Effect.catchIf(select, ({ message }) => message.includes("no such"), () => Effect.succeed(0))
  if (amount === 1) {
    return Effect.map(
      sql.batch([create, sql<{ n: number }>`UPDATE t SET n = n + 1 RETURNING n`]),
      ([, [row]]) => row!.n
    )
  }
  return sql.withTransaction(Effect.flatMap(
    Effect.andThen(create, select),
    (n) => Effect.as(sql`UPDATE t SET n = ${n + amount}`, n + amount)
  ))
}

const requestErrorOf = ({ message, reason }: SqlError.SqlError) =>
  reason._tag === "LockTimeoutError" || reason._tag === "SerializationError"
    ? new Busy({ retryAfter: 0 })
    : new Unknown({ position: undefined, reason: message })

const sums = Layer.effect(
  Sums,
  Effect.gen(function*() {
    const [counter, part, sql] = [yield* Counter, yield* SlowSum.SlowSum, yield* SqlClient.SqlClient]
    return ({ amount, target }) => {
      if (target === "typed") return amount === 0 ? counter.Total() : counter.Add({ amount })
      if (target === "part") return amount === 0 ? part.read(undefined) : part.propose(Uint8Array.of(amount))
      return Effect.mapError(inSql(sql, amount), requestErrorOf)
    }
  })
)

const subject = (): TestCluster.Subject<Sums, Sums["Service"], number, Action, unknown> => {
  const disks = new Map<string, ReturnType<typeof SlowSum.newDisk>>()
  const layer = (options: Raft.Options) => {
    const disk = disks.get(options.id) ?? SlowSum.newDisk()
    disks.set(options.id, disk)
    const database = Sql.service({ file: ":memory:", allows: ["read", "change", "schema"] })
    return Layer.provideMerge(sums, Replicated.node([database, SlowSum.part(disk), Counter.layer], options))
  }
  return {
    service: Sums,
    layer: Object.assign(layer, { machine: Counter.layer.machine }),
    client: (options) =>
      sums.pipe(
        Layer.provide([Sql.layerClient(), Layer.effect(SlowSum.SlowSum, SlowSum.Remote)]),
        Layer.provide(Replicated.client([Sql.Remote, SlowSum.Remote, Counter], options)),
        Layer.fresh
      ),
    model: { initial: 0, apply: (sum, { amount }) => [sum + amount, sum + amount], keyOf: ({ target }) => target },
    action: Effect.all({
      target: Effect.map(Random.nextIntBetween(0, 2), (at) => (["typed", "part", "sql"] as const)[at]!),
      amount: Random.nextIntBetween(0, 2)
    }),
    perform: (perform, action) => perform(action)
  }
}

it.for(Seeds.several(1, 8))("a mixed cluster is linearizable under every fault, seed %i", (seed, { task }) => {
  const report = TestCluster.run(subject(), { seed, clients: 2, outside: 1, faults: Seeds.amount(4, 10) })
  RunCounts.record(task, report)
  assert.strictEqual(report.verdict, "good", `${report.why}\n${report.trace.slice(-30).join("\n")}`)
  for (const target of ["typed", "part", "sql"]) {
    const done = report.operations.filter(({ action, outcome }) => action.target === target && outcome._tag === "Ok")
    assert.isAbove(done.length, 5, target)
  }
})

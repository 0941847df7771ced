/** A console session over an operator's connection that loses responses. */
import { assert, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Logger, Stream } from "effect"
import { MemoryNetwork, MemoryStorage, Operator } from "effect-raft"
import { Unknown } from "effect-raft/RaftError"
import { Transport } from "effect-raft/Transport"
import { SqlClient } from "effect/sql"
import { TestClock } from "effect/testing"
import * as Sql from "../src/index.ts"
import * as SqlOperator from "../src/SqlOperator.ts"

const scenario = Effect.gen(function*() {
  const { join } = Context.get(yield* Layer.build(MemoryNetwork.layer()), MemoryNetwork.MemoryNetwork)
  const transport = Layer.succeed(Transport, { join })
  const members = [{ id: "n1", address: "n1:1" }]
  const node = Sql.layer({ id: "n1", bootstrap: { members }, file: ":memory:" })
  const sql = Context.get(
    yield* Layer.build(Layer.provide(node, [MemoryStorage.layer, transport])),
    SqlClient.SqlClient
  )
  yield* sql`CREATE TABLE t (a)`
  const operator = yield* Effect.provide(Operator.connect({ members }), transport)
  /** The number of responses that are lost once a new row exists. */
  let [losses, rows] = [0, 0]
  const count = Effect.map(Effect.orDie(sql`SELECT a FROM t`), ({ length }) => length)
  const loseResponse = Effect.flatMap(
    count,
    (now) => now > rows && losses-- > 0 ? Effect.fail(new Unknown({ position: undefined })) : Effect.void
  )
  const lossy: Operator.Connected = {
    ...operator,
    node: (id) => ({
      ...operator.node(id),
      requestPart: (...request) =>
        Stream.tap(operator.node(id).requestPart?.(...request) ?? Stream.empty, () => loseResponse)
    })
  }
  const session = yield* SqlOperator.session(lossy, { nodes: ["n1"], mayWrite: true })
  const insert = session.run("INSERT INTO t VALUES (1)", () => Effect.void)

  losses = 2
  yield* insert
  assert.isBelow(losses, 0)
  assert.deepStrictEqual([yield* count, session.totals], [1, { commits: 1, changes: 1 }])

  losses = Infinity
  rows = 1
  assert.strictEqual((yield* Effect.flip(insert)).reason._tag, "ConnectionError")
  assert.strictEqual(yield* count, 2)
})

it.effect("a write whose response is lost is applied once, and is in doubt if no response arrives", () =>
  Effect.gen(function*() {
    const fiber = yield* Effect.forkChild(Effect.provide(Effect.scoped(scenario), Logger.layer([])))
    while (fiber.pollUnsafe() === undefined) yield* TestClock.adjust(50)
    yield* Fiber.join(fiber)
  }))

/** A SQL node in memory with a table `t`, and an operator's connection to it. */
import { Context, Effect, Layer } from "effect"
import { MemoryNetwork, MemoryStorage, Operator } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { SqlClient } from "effect/sql"
import { sqlNode } from "../../../../../../test/fixtures/sqlNode.ts"

export const setup = Effect.gen(function*() {
  const { join } = Context.get(yield* Layer.build(MemoryNetwork.layer()), MemoryNetwork.MemoryNetwork)
  const transport = Layer.succeed(Transport, { join })
  const members = [{ id: "n1", address: "n1:1" }]
  const node = sqlNode({ id: "n1", bootstrap: { members }, file: ":memory:" })
  const sql = Context.get(
    yield* Layer.build(Layer.provide(node, [MemoryStorage.layer, transport])),
    SqlClient.SqlClient
  )
  yield* sql`CREATE TABLE t (a)`
  const operator = yield* Effect.provide(Operator.connect({ members }), transport)
  return { operator, sql }
})

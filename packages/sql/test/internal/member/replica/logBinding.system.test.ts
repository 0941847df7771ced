/** A voter whose log has silently lost its end, while its database still has the rows. */
import { FileStorage } from "@effect-raft/storage"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Scope } from "effect"
import { MemoryNetwork, Raft, RaftConfig } from "effect-raft"
import { SqlClient } from "effect/sql"
import { cpSync, renameSync, rmSync } from "node:fs"
import { join } from "node:path"
import { busyMachine } from "../../../../../../test/fixtures/busyMachine.ts"
import { eventually } from "../../../../../../test/fixtures/eventually.ts"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { memberLayer } from "../../../memberLayer.ts"

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))

it.live("it does not help to elect a leader that lacks the rows", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const network = Layer.succeedContext(yield* Layer.build(Layer.fresh(MemoryNetwork.layer())))
    const start = Effect.fnUntraced(function*(id: string) {
      const scope = yield* Scope.fork(yield* Effect.scope)
      const node = memberLayer({ id, file: join(directory, `${id}.db`), bootstrap: { members } }).pipe(
        Layer.provide([FileStorage.layer({ directory: join(directory, id) }), MemoryNetwork.layerTransport]),
        Layer.provide([network, RaftConfig.layer(busyMachine)])
      )
      const services = yield* Scope.provide(Layer.build(Layer.fresh(node)), scope)
      const [sql, raft] = [Context.get(services, SqlClient.SqlClient), Context.get(services, Raft.Raft)]
      const rows = eventually("the member answers a query", sql`SELECT n FROM t`.values, { every: 50 })
      return { sql, raft, rows, stop: Scope.close(scope, Exit.void) }
    })
    const write = Effect.fnUntraced(function*(ids: ReadonlyArray<string>, text: string) {
      const nodes = yield* Effect.forEach(ids, start, { concurrency: 3 })
      yield* nodes[0]!.sql.unsafe(text)
      for (const { rows } of nodes) yield* rows
      yield* Effect.forEach(nodes, ({ stop }) => stop, { concurrency: 3 })
    })
    const [log, shorter] = [join(directory, "n1"), join(directory, "shorter")]
    yield* write(["n1", "n2", "n3"], "CREATE TABLE t (n)")
    cpSync(log, shorter, { recursive: true })
    yield* write(["n1", "n2"], "INSERT INTO t VALUES (1)")
    rmSync(log, { recursive: true })
    renameSync(shorter, log)

    const [n1, n3] = yield* Effect.all([start("n1"), start("n3")], { concurrency: 2 })
    assert.strictEqual((yield* Effect.timeoutOption(n3.rows, "3 seconds"))._tag, "None")
    assert.include((yield* n1.raft.explain()).reasons.join(), "n1 is missing committed entry")
    for (const { rows } of [yield* start("n2"), n1, n3]) assert.deepStrictEqual(yield* rows, [[1]])
  }).pipe(Effect.scoped))

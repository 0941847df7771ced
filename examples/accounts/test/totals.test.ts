/** The singleton, on three nodes in virtual time. */
import * as Sql from "@effect-raft/sql"
import { TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Locks, Raft, Replicated } from "effect-raft"
import { SqlClient } from "effect/sql"
import * as Accounts from "../src/Accounts.ts"
import { migrate } from "../src/Migrations.ts"
import * as Totals from "../src/Totals.ts"

const node = (options: Raft.Options) =>
  Totals.layer.pipe(
    Layer.provide(Layer.effectDiscard(Effect.andThen(Raft.ready, migrate))),
    Layer.provideMerge(Replicated.node([Sql.service({ file: ":memory:" }), Locks.layer], options))
  )

const recorded = SqlClient.SqlClient.use((sql) =>
  Effect.map(sql<{ balance: number; token: number }>`SELECT balance, token FROM daily_totals, fences`, ([row]) => row!)
)

it.effect("moves to another node when its holder is killed, and rejects the old token", () =>
  TestCluster.scenario(node, (cluster) =>
    Effect.gen(function*() {
      yield* Effect.sleep("10 seconds")
      const first = yield* cluster.leader.run(recorded)
      yield* cluster.leader.run(Accounts.open({ owner: "Ada", balance: 100 }))
      for (const id of ["n1", "n2", "n3"]) {
        yield* cluster.node(id).kill
        yield* Effect.sleep("30 seconds")
        yield* cluster.start(id)
        yield* Effect.sleep("10 seconds")
      }
      const last = yield* cluster.leader.run(recorded)
      assert.isAbove(last.token, first.token)
      assert.strictEqual(last.balance, 100)

      yield* cluster.leader.run(Accounts.open({ owner: "Grace", balance: 1 }))
      assert.instanceOf(yield* Effect.flip(cluster.leader.run(Totals.record(first.token))), Totals.Fenced)
      assert.deepStrictEqual(yield* cluster.leader.run(recorded), last)
    })))

/** A witness applies no entries, so it never learns which services the cluster has enabled. */
import * as Sql from "@effect-raft/sql"
import { TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Locks, type Raft, Replicated } from "effect-raft"
import { SqlClient } from "effect/sql"
import * as SlowSum from "../../../SlowSum.ts"

const node = (options: Raft.Options) =>
  Replicated.node([Sql.service({ file: ":memory:" }), Locks.layer, SlowSum.part()], options)

it.effect("a witness with parts rejects the commands of each service because it is not the leader", () =>
  TestCluster.scenario(node, (cluster) =>
    Effect.gen(function*() {
      const add = SlowSum.SlowSum.use((sum) => sum.propose(Uint8Array.of(1)))
      const acquire = Locks.Locks.use((locks) => locks.Acquire({ name: "a", millis: 1000, at: 0 }))
      const create = Effect.flatMap(SqlClient.SqlClient, (sql) => sql`CREATE TABLE t (n)`)
      yield* cluster.leader.run(add)
      const witness = cluster.node("n3")
      assert.strictEqual((yield* Effect.flip(witness.run(add)))._tag, "NotLeader")
      assert.strictEqual((yield* Effect.flip(witness.run(acquire)))._tag, "NotLeader")
      assert.include((yield* Effect.flip(witness.run(create))).message, "this node is not the leader")
    }), { members: { n3: { isWitness: true } } }))

it.effect("a follower that missed packets beside a witness has every acknowledged row after the leader dies", () =>
  TestCluster.scenario(node, (cluster) =>
    Effect.gen(function*() {
      const insert = Effect.flatMap(SqlClient.SqlClient, (sql) => sql`INSERT INTO t VALUES (1)`)
      yield* cluster.network.change({ delay: [5, 5] })
      yield* cluster.leader.run(Effect.flatMap(SqlClient.SqlClient, (sql) => sql`CREATE TABLE t (n)`))
      yield* cluster.node("n1").run(insert)
      let acknowledged = 1

      yield* cluster.network.cut("n1", "n2")
      const writes = Effect.forever(Effect.map(insert, () => acknowledged++))
      yield* cluster.node("n1").run(Effect.timeoutOption(writes, "100 millis"))
      yield* Effect.andThen(cluster.node("n1").isolate, cluster.node("n1").kill)

      const rows = yield* cluster.leader.run(Effect.flatMap(SqlClient.SqlClient, (sql) => sql`SELECT n FROM t`))
      assert.isAtLeast(rows.length, acknowledged)
    }), { members: { n1: { priority: 3 }, n3: { isWitness: true } } }))

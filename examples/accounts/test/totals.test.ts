/** The cron job, on three nodes in virtual time. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import { TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import type { Raft } from "effect-raft"
import { SqlClient } from "effect/sql"
import * as Accounts from "../src/Accounts.ts"
import { migrate } from "../src/Migrations.ts"
import * as Totals from "../src/Totals.ts"

const node = (options: Raft.Options) =>
  Layer.provideMerge(Totals.layer, RaftNode.layerSimulated([Sql.service()], { migrate })(options))

const recorded = SqlClient.SqlClient.use((sql) => sql`SELECT balance FROM daily_totals ORDER BY day DESC LIMIT 1`)

it.effect("records the total whichever node is down", () =>
  TestCluster.scenario(node, (cluster) =>
    Effect.gen(function*() {
      for (const number of [1, 2, 3]) {
        yield* Effect.sleep("5 seconds")
        yield* cluster.node(`n${number}`).kill
        yield* Effect.sleep("5 seconds")
        yield* cluster.leader.run(Accounts.open({ owner: "Ada", balance: 100 }))
        yield* Effect.sleep("20 seconds")
        assert.strictEqual((yield* cluster.leader.run(recorded))[0]?.["balance"], 100 * number)
        yield* cluster.start(`n${number}`)
      }
    })))

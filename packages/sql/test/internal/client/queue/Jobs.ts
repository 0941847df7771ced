/** A queue of numbers on a single member. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import * as SqlQueue from "@effect-raft/sql/SqlQueue"
import { RunningClock } from "@effect-raft/testing"
import { Effect, Layer, Schema } from "effect"
import { PersistedQueue } from "effect/persistence"
import { SqlClient } from "effect/sql"
import * as VirtualTime from "../../../../../../test/fixtures/VirtualTime.ts"

export const frozenMember = Layer.provideMerge(SqlQueue.layer(), RaftNode.layerMemory([Sql.service()]))
export const member = Layer.provideMerge(frozenMember, Layer.provideMerge(RunningClock.layer, VirtualTime.layer))

export const queueOf = (name: string) => PersistedQueue.make({ name, schema: Schema.Number })
export const queue = queueOf("jobs")
export const offer = (value: number) => Effect.flatMap(queue, (jobs) => jobs.offer(value))
export const query = (text: string) => Effect.flatMap(SqlClient.SqlClient, (sql) => sql.unsafe(text).values)
export const stored = Effect.map(
  query("SELECT element FROM effect_queue ORDER BY sequence"),
  (rows) => rows.map(Number)
)

/** A trigger that rejects the job 20. */
export const trigger = (action: string) => `CREATE TRIGGER no BEFORE INSERT ON effect_queue WHEN new.element = '20'
  BEGIN SELECT RAISE(${action}, 'no'); END`

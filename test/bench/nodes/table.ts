/**
 * A node of `Orders`. The leader fills an empty table and takes a snapshot, and then signals readiness.
 *
 *     node --expose-gc table.ts <id> <directory> <port,port,port> <rows>
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Schedule } from "effect"
import { Raft } from "effect-raft"
import * as BurstRunner from "./BurstRunner.ts"
import * as Member from "./member.ts"
import { entryOf, keyOf, Orders, pageSize, tenants, times } from "./Orders.ts"

const [nodeArgs, [rowCount]] = Member.parseArguments()
const rows = Number(rowCount)
const fillSize = 1000

const below = (limit: number) => Math.floor(Math.random() * limit)

const liveHeap = Effect.sync(() => {
  gc?.()
  return process.memoryUsage().heapUsed
})

const program = Effect.gen(function*() {
  const [orders, raft] = [yield* Orders, yield* Raft.Raft]
  yield* Member.untilLeader
  // Restoring or storing a large snapshot can outlast the timeout of a call.
  const patiently = { schedule: Schedule.spaced("20 millis"), times: 100 }
  let next = yield* Effect.retry(orders.Size(), patiently)
  const insert = (length: number) => orders.Insert({ entries: Array.from({ length }, () => entryOf(next++)) })
  if (next === 0) {
    for (let left = rows; left > 0; left -= fillSize) yield* insert(Math.min(left, fillSize))
    yield* Effect.retry(raft.snapshot, patiently)
  }
  const update = () => orders.Transfer({ from: keyOf(below(rows)), to: keyOf(below(rows)), until: below(times) })
  const page = () => orders.Page({ tenant: `tenant-${below(tenants)}`, created: below(rows - tenants * pageSize) })
  yield* BurstRunner.signalReady
  yield* BurstRunner.serve<unknown, never>({
    insert: Effect.suspend(() => insert(1)),
    update: Effect.suspend(update),
    page: Effect.filterOrFail(Effect.suspend(page), ({ length }) => length === pageSize)
  }, (what) => what === "heap" ? liveHeap : orders.Size())
})

NodeRuntime.runMain(Effect.provide(program, Member.layer(nodeArgs, [Orders.layer])))

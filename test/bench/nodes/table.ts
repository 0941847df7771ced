/**
 * A node of `Orders`. The leader fills the table and takes a snapshot, and then signals readiness.
 *
 *     node --expose-gc table.ts <id> <directory> <port,port,port> <rows> <structs|classes>
 */
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import { Effect, Schedule } from "effect"
import { Raft } from "effect-raft"
import * as BurstRunner from "./BurstRunner.ts"
import * as Member from "./member.ts"
import { entryOf, keyOf, Orders, pageSize, tenants, timeOf, times } from "./Orders.ts"

const [nodeArgs, [rowCount]] = Member.parseArguments()
const rows = Number(rowCount)
/** A larger command of class rows can block a busy member for an election timeout. */
const fillSize = 250
/** The mix has one update in this many calls, so every subject does the same work for a page. */
const mixPeriod = 10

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
  // After an election, the new leader completes the table, and only it signals readiness.
  if (next < rows) {
    for (let left = rows - next; left > 0; left -= fillSize) yield* insert(Math.min(left, fillSize))
    yield* Effect.retry(raft.snapshot, patiently)
    yield* Member.untilLeader
  }
  const update = Effect.suspend(() =>
    orders.Transfer({ from: keyOf(below(rows)), to: keyOf(below(rows)), until: timeOf(below(times)) })
  )
  const page = Effect.suspend(() =>
    orders.Page({ tenant: `tenant-${below(tenants)}`, created: timeOf(below(rows - tenants * pageSize)) })
  ).pipe(Effect.filterOrFail(({ length }) => length === pageSize))
  let mixed = 0
  yield* BurstRunner.signalReady
  yield* BurstRunner.serve<unknown, never>({
    insert: Effect.suspend(() => insert(1)),
    update,
    page,
    json: Effect.map(page, (entries) => Buffer.from(JSON.stringify(entries))),
    mix: Effect.suspend((): Effect.Effect<unknown, unknown> => ++mixed % mixPeriod === 0 ? update : page)
  }, (what) => what === "heap" ? liveHeap : orders.Size())
})

NodeRuntime.runMain(Effect.provide(program, Member.layer(nodeArgs, [Orders.layer])))

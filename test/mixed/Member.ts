/**
 * A member with SQL, typed services and a custom part. Its argument is its `Settings`. It reads lines with a number and
 * the name of a task, and prints the number and the task's result.
 */
import * as Sql from "@effect-raft/sql"
import { FileStorage } from "@effect-raft/storage"
import * as Stores from "@effect-raft/stores"
import { TcpTransport } from "@effect-raft/transport"
import { Effect, Layer, Logger, Schedule, Schema } from "effect"
import { Locks, Raft, RaftConfig, Replicated } from "effect-raft"
import { PersistedQueue } from "effect/persistence"
import { join } from "node:path"
import { createInterface } from "node:readline"
import * as AuditLog from "../../examples/audit/src/AuditLog.ts"
import { busyMachine } from "../fixtures/busyMachine.ts"
import { Counter, state, withoutSql, withSql, writes } from "./Services.ts"

export interface Settings {
  readonly id: string
  readonly address: string
  readonly cluster: string
  readonly directory: string
  readonly members?: ReadonlyArray<{ readonly id: string; readonly address: string }>
}

const { address, cluster, directory, id, members }: Settings = JSON.parse(process.argv[2]!)

const services = [
  Sql.service({ file: join(directory, "app.db"), allows: ["read", "change"] }),
  Locks.layer,
  ...Stores.services,
  Counter.layer,
  AuditLog.part(join(directory, "audit.log"))
] as const

const node = PersistedQueue.layer.pipe(
  Layer.provideMerge(Stores.layerStores()),
  Layer.provideMerge(Replicated.node(services, { id, cluster, bootstrap: members && { members } })),
  Layer.provide([FileStorage.layer({ directory: join(directory, "raft") }), TcpTransport.layer({ listen: address })]),
  Layer.provide(RaftConfig.layer({ ...busyMachine, entriesKept: 5 }))
)

const mails = PersistedQueue.make({ name: "mails", schema: Schema.String })

const tasks = {
  prepare: Effect.all([
    withSql((sql) =>
      sql.unsafe("CREATE TABLE IF NOT EXISTS events (n); CREATE TABLE IF NOT EXISTS counter AS SELECT 0 AS n")
    ),
    Effect.flatMap(mails, (queue) => Effect.forEach(["a", "b", "c"], (mail) => queue.offer(mail, { id: mail })))
  ]),
  take: Effect.flatMap(mails, (queue) => queue.take(Effect.succeed)),
  insert: writes.inserts,
  vacuum: withSql((sql) => sql`VACUUM`),
  state,
  withoutSql,
  status: Raft.Raft.use((raft) => raft.status),
  snapshot: Effect.andThen(state, Raft.Raft.use((raft) => raft.snapshot))
}

export type Tasks = { readonly [Name in keyof typeof tasks]: Effect.Success<typeof tasks[Name]> }

const serve = Effect.gen(function*() {
  const run = Effect.runForkWith(yield* Effect.context<Layer.Success<typeof node>>())
  createInterface({ input: process.stdin }).on("close", () => process.exit(0)).on("line", (line) => {
    const [number, name]: [number, keyof Tasks] = JSON.parse(line)
    const task: Effect.Effect<unknown, unknown, Layer.Success<typeof node>> = tasks[name]
    task.pipe(
      Effect.tapError(Effect.logWarning),
      Effect.retry(Schedule.spaced(100)),
      Effect.map((result) => console.log(JSON.stringify([number, result]))),
      // Without a result, the test would wait forever.
      Effect.tapCause((cause) => Effect.map(Effect.logError(cause), () => process.exit(1))),
      run
    )
  })
  return yield* Effect.never
})

await Effect.runPromise(serve.pipe(Effect.provide(node), Effect.provideService(Logger.LogToStderr, true)))

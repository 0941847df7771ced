/**
 * Three pods with SQL and automatic membership in the working directory:
 * `StoredPods.ts [past] [replace] [killed] [waits] [serve]`. Each pod inserts rows, and the program prints what each
 * pod reports. It runs on 0.10.0 and later.
 *
 * `pod-1` keeps its log in a `SqliteStorage`. With `replace`, the first two pods write a backup, and `pod-2` then loses
 * its volume, which is kept as `lost`. With `waits`, the pods run until the program's input ends.
 */
import * as Sql from "@effect-raft/sql"
import { Backup } from "@effect-raft/storage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { ConfigProvider, Effect, Exit, Layer, Logger, Schedule, Scope } from "effect"
import { Raft, RaftConfig } from "effect-raft"
import { SqlClient } from "effect/sql"
import { renameSync } from "node:fs"
import { text } from "node:stream/consumers"
import { fromArguments, nodeLayer } from "./nodeLayer.ts"
import { moveClockToPast } from "./pastClock.ts"
import { printResult } from "./printResult.ts"

const flags = process.argv.slice(2)
if (flags.includes("past")) moveClockToPast()

export const names = ["pod-0", "pod-1", "pod-2"] as const

const migrate = SqlClient.SqlClient.use((sql) =>
  sql`CREATE TABLE IF NOT EXISTS visits (id INTEGER PRIMARY KEY, pod TEXT, token TEXT, at TEXT)`
)

const start = Effect.fnUntraced(function*(name: string) {
  const env = {
    RAFT_ID: name,
    RAFT_PEERS: names.map((pod) => `${pod}=unix:${pod}.sock`).join(),
    RAFT_AUTO_MEMBERSHIP: "true"
  }
  const scope = yield* Scope.fork(yield* Effect.scope)
  const services = yield* nodeLayer(fromArguments, [Sql.service()], {
    directory: name,
    migrate,
    ...name === "pod-1" && { storage: SqliteStorage.layer({ file: "pod-1/raft.db" }) }
  }).pipe(
    Layer.provide([
      ConfigProvider.layer(ConfigProvider.fromEnv({ env })),
      RaftConfig.layer({ entriesKept: 2, requestTimeout: 60_000, maxDiskStall: 60_000 })
    ]),
    Layer.fresh,
    Layer.buildWithScope(scope)
  )
  return { name, run: Effect.provideContext(services), stop: Scope.close(scope, Exit.void) }
})

type Pod = Effect.Success<ReturnType<typeof start>>

const status = Raft.Raft.use((raft) => raft.status)

/** A replay must compute the same random value and the same time. */
const visit = ({ name, run }: Pod) =>
  run(
    SqlClient.SqlClient.use((sql) =>
      sql`INSERT INTO visits (pod, token, at) VALUES (${name}, hex(randomblob(8)), datetime('now'))`
    )
  )

/** Visits each pod, and waits for the later entry that takes the sample of the divergence check. */
const visitAll = Effect.fnUntraced(function*(pods: readonly [Pod, Pod, Pod]) {
  yield* Effect.forEach(pods.slice(0, -1), visit)
  // The sample can follow the last write immediately, so this index must be read before that write.
  const { commit } = yield* pods[1].run(status)
  yield* visit(pods[2])
  for (const { run } of pods) {
    yield* Effect.repeat(run(status), { until: ({ applied }) => applied > commit + 1, schedule: Schedule.spaced(20) })
  }
})

const report = Effect.gen(function*() {
  const sql = yield* SqlClient.SqlClient
  const visits = yield* sql<{ pod: string }>`SELECT * FROM visits ORDER BY id`
  const { alarms, featureLevel, id, members } = yield* status
  return { id, members, featureLevel, alarms, visits, history: yield* Raft.history }
})

/** The program's output. */
export type Printed = ReadonlyArray<Effect.Success<typeof report>>

const replaceLast = Effect.fnUntraced(function*([first, second, last]: readonly [Pod, Pod, Pod]) {
  yield* visitAll([first, second, last])
  for (const [{ name, run }, directory] of [[first, "pod-0/raft"], [second, "pod-1/raft.db"]] as const) {
    yield* run(Raft.Raft.use((raft) => raft.snapshot))
    yield* Backup.make({ directory, file: `${name}.backup` })
  }
  yield* last.stop
  renameSync(last.name, "lost")
  return [first, second, yield* start(last.name)] as const
})

const program = Effect.gen(function*() {
  const started = yield* Effect.all([start(names[0]), start(names[1]), start(names[2])], { concurrency: "unbounded" })
  const pods = flags.includes("replace") ? yield* replaceLast(started) : started
  yield* visitAll(pods)
  // No sample follows this write if the process is killed.
  yield* visit(pods[0])
  yield* printResult(yield* Effect.forEach(pods, ({ run }) => run(report)), flags.includes("killed"))
  if (!flags.includes("waits")) return
  process.stdout.end()
  yield* Effect.promise(() => text(process.stdin))
})

if (import.meta.main) {
  await program.pipe(Effect.scoped, Effect.provideService(Logger.LogToStderr, true), Effect.runPromise)
}

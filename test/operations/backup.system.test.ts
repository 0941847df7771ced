/** Tests backing up a running node's data directory under load, and restoring the backup into a new cluster. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFile } from "node:child_process"
import { dirname, join } from "node:path"
import { KvCluster } from "../fixtures/KvCluster.ts"
import { programOf } from "../fixtures/programs.ts"
import * as Workload from "../fixtures/Workload.ts"

const main = programOf("effect-raft")

/** Runs `effect-raft` as a process and returns its output. Dies if it fails. */
const effectRaft = (...args: ReadonlyArray<string>) =>
  Effect.callback<string>((resume) => {
    execFile(process.execPath, [main, ...args], (error, stdout, stderr) => {
      resume(error === null ? Effect.succeed(stdout) : Effect.die(new Error(`${stdout}${stderr}`, { cause: error })))
    })
  })

const onSqlite = ["--storage", "sqlite"]

/** Restores a backup into a cluster with a new name, and starts it. */
const restored = Effect.fnUntraced(
  function*(file: string, ids: ReadonlyArray<string>, name: string, storage: ReadonlyArray<string> = []) {
    const cluster = yield* KvCluster.of(ids, ids, { name })
    const members = cluster.nodes.map(({ id, raft }) => `${id}=${raft}`).join()
    const directory = dirname(cluster.dataOf("n1"))
    yield* effectRaft("restore", file, directory, "--cluster", name, "--members", members, ...storage)
    yield* cluster.startAll({ flags: storage })
    return cluster
  }
)

it.live(
  "a restored cluster has every write that was acknowledged before the backup",
  () =>
    Effect.gen(function*() {
      const cluster = yield* KvCluster.make
      // n1 uses file storage, and the other nodes use SQLite.
      yield* cluster.start("n1")
      for (const id of ["n2", "n3"]) yield* cluster.start(id, { flags: onSqlite })
      const { clients, stopClients } = yield* Workload.start(cluster, ["a", "b", "c"])
      yield* Workload.progress(clients, 30)
      const leader = yield* cluster.leader
      const backups: Array<{ readonly file: string; readonly acknowledged: Map<string, string> }> = []
      for (const { http, id } of [leader, cluster.otherThan(leader.id)]) {
        const acknowledged = new Map(clients.acknowledged)
        const file = join(dirname(cluster.dataOf(id)), `${id}.backup`)
        yield* effectRaft("backup", cluster.dataOf(id), file, "--snapshot-url", `http://${http}/admin/snapshot`)
        yield* effectRaft("doctor", cluster.dataOf(id))
        backups.push({ file, acknowledged })
      }
      yield* stopClients
      yield* Effect.forEach(cluster.nodes, ({ id }) => cluster.stop(id, "SIGKILL"), { concurrency: "unbounded" })
      const [ofLeader, ofFollower] = backups
      if (ofLeader === undefined || ofFollower === undefined) return assert.fail("expected two backups")

      const alone = yield* restored(ofLeader.file, ["n1"], "kv-alone", onSqlite)
      assert.deepStrictEqual(
        yield* Workload.missing({ ...clients, cluster: alone, acknowledged: ofLeader.acknowledged }),
        []
      )
      yield* alone.stop("n1", "SIGKILL")

      const three = yield* restored(ofFollower.file, ["n1", "n2", "n3"], "kv-again")
      assert.deepStrictEqual(
        yield* Workload.missing({ ...clients, cluster: three, acknowledged: ofFollower.acknowledged }),
        []
      )
      const next = yield* Workload.start(three, ["d"])
      yield* Workload.progress(next.clients, 10)
      yield* next.stopClients
      assert.deepStrictEqual(yield* Workload.missing(next.clients), [])
    }).pipe(Effect.scoped)
)

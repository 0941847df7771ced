/** Tests membership changes under load, with real processes. */
import { assert, it } from "@effect/vitest"
import { Console, Effect } from "effect"
import { ifComplete, isComplete } from "../fixtures/completeRun.ts"
import { KvCluster } from "../fixtures/KvCluster.ts"
import * as Workload from "../fixtures/Workload.ts"

const ids = ["n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8"]

/** Waits for a membership change. A failure prints the leader's explanation. */
const awaitChange = <E>(cluster: KvCluster, description: string, attempt: Effect.Effect<unknown, E>) =>
  Effect.tapDefect(
    cluster.eventually(description, attempt, { every: 50 }),
    () => Effect.flatMap(cluster.atLeader("/admin/explain", "GET"), ({ body }) => Console.error(body))
  )

/** Starts a node and makes it a voter. */
const add = Effect.fnUntraced(function*(cluster: KvCluster, id: string) {
  yield* cluster.start(id)
  const body = JSON.stringify({ id, address: cluster.nodeOf(id).raft, role: "voter" })
  // The change is idempotent. Status 409 means that the previous change or an election is still in progress.
  const request = cluster.leader.pipe(
    Effect.flatMap(({ http }) => cluster.request(http, "/admin/members", { method: "POST", body })),
    Effect.filterOrFail(({ status }) => status === 200, (response) => response)
  )
  yield* awaitChange(cluster, `${id} is added`, request)
  yield* awaitChange(cluster, `${id} votes`, Effect.filterOrFail(voters(cluster), (all) => all.includes(id)))
})

/** Removes a node, whatever its role, and stops it. */
const remove = Effect.fnUntraced(function*(cluster: KvCluster, id: string) {
  yield* cluster.atLeader(`/admin/members/${id}`, "DELETE")
  yield* awaitChange(cluster, `${id} has left`, Effect.filterOrFail(membersOf(cluster), (all) => !all.includes(id)))
  yield* cluster.stop(id, "SIGTERM")
})

const statusOfLeader = (cluster: KvCluster) =>
  Effect.retry(Effect.flatMap(cluster.leader, ({ id }) => cluster.status(id)), { times: 100 })

const membersOf = (cluster: KvCluster) =>
  Effect.map(statusOfLeader(cluster), ({ members }) => members.map(({ id }) => id))

const voters = (cluster: KvCluster) =>
  Effect.map(statusOfLeader(cluster), ({ members }) => members.flatMap(({ id, role }) => role === "voter" ? [id] : []))

it.live(
  "a cluster grows to five nodes, replaces members and shrinks to three under load",
  () =>
    Effect.gen(function*() {
      const cluster = yield* KvCluster.of(ids, ["n1"])
      yield* cluster.start("n1")
      const { clients, stopClients } = yield* Workload.start(cluster, ["a", "b", "c", "d"])
      const more = Workload.progress(clients, 30)

      for (const id of ["n2", "n3"]) yield* Effect.andThen(add(cluster, id), more)
      assert.deepStrictEqual(yield* voters(cluster), ["n1", "n2", "n3"])
      for (const id of ["n4", "n5"]) yield* Effect.andThen(add(cluster, id), more)
      // Replace the first leader. The complete run replaces each of the first three nodes.
      for (const [gone, next] of [["n1", "n6"], ...ifComplete(["n2", "n7"], ["n3", "n8"])] as const) {
        yield* add(cluster, next)
        yield* remove(cluster, gone)
        yield* more
      }
      const last = isComplete ? ["n5", "n7", "n8"] : ["n2", "n3", "n5"]
      assert.deepStrictEqual(yield* voters(cluster), [...last, "n4", "n6"].sort())
      for (const id of ["n4", "n6"]) yield* Effect.andThen(remove(cluster, id), more)
      assert.deepStrictEqual(yield* voters(cluster), last)

      // Make each node the leader at least once.
      for (let round = 0; round < 4; round++) {
        const to = last[round % 3]
        yield* cluster.atLeader("/admin/transfer", "POST", { to })
        yield* Workload.progress(clients, 20)
      }
      yield* stopClients

      yield* Workload.assertConsistent(clients)
    }).pipe(Effect.scoped)
)

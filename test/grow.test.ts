/** Tests membership changes under load, with real processes. */
import { assert, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"
import { KvCluster } from "./KvCluster.ts"
import * as Workload from "./Workload.ts"

const ids = ["n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8"]

const retrySchedule = Schedule.upTo(Schedule.spaced("50 millis"), { duration: "30 seconds" })

/** Starts a node and makes it a voter. */
const add = Effect.fnUntraced(function*(cluster: KvCluster, id: string) {
  yield* cluster.start(id)
  const { raft: address } = cluster.nodeOf(id)
  // A request without a response may have succeeded, so check the membership before each retry.
  yield* Effect.retry(
    Effect.gen(function*() {
      if ((yield* membersOf(cluster)).includes(id)) return
      const { http } = yield* cluster.leader
      const body = JSON.stringify({ id, address, role: "voter" })
      yield* cluster.request(http, "/admin/members", { method: "POST", body })
    }),
    retrySchedule
  )
  yield* Effect.retry(
    Effect.flatMap(voters(cluster), (all) => all.includes(id) ? Effect.void : Effect.fail("not yet")),
    retrySchedule
  )
})

/** Removes a node, whatever its role, and stops it. */
const remove = Effect.fnUntraced(function*(cluster: KvCluster, id: string) {
  yield* cluster.atLeader(`/admin/members/${id}`, "DELETE")
  yield* Effect.retry(
    Effect.flatMap(membersOf(cluster), (all) => all.includes(id) ? Effect.fail("not yet") : Effect.void),
    retrySchedule
  )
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
      // Replace each of the first three nodes, including the leader.
      for (const [gone, next] of [["n1", "n6"], ["n2", "n7"], ["n3", "n8"]] as const) {
        yield* add(cluster, next)
        yield* remove(cluster, gone)
        yield* more
      }
      assert.deepStrictEqual(yield* voters(cluster), ["n4", "n5", "n6", "n7", "n8"])
      for (const id of ["n4", "n6"]) yield* Effect.andThen(remove(cluster, id), more)
      assert.deepStrictEqual(yield* voters(cluster), ["n5", "n7", "n8"])

      // Make each node the leader at least once.
      for (let round = 0; round < 4; round++) {
        const to = ["n5", "n7", "n8"][round % 3]
        yield* cluster.atLeader("/admin/transfer", "POST", { to })
        yield* Workload.progress(clients, 20)
      }
      yield* stopClients

      yield* Workload.assertConsistent(clients)
    }).pipe(Effect.scoped)
)

/** Waits for leader changes after a fault, and checks lease reads on nodes that may have been deposed. */
import { assert } from "@effect/vitest"
import { Effect, Schedule, Schema } from "effect"
import { type KvCluster, waitTimeout } from "./KvCluster.ts"

const Found = Schema.fromJsonString(Schema.Struct({ value: Schema.String }))

export const retrySchedule = Schedule.upTo(Schedule.spaced("20 millis"), { duration: waitTimeout })

/** Waits for a leader other than the given node. */
export const otherLeader = (cluster: KvCluster, excluded: string) =>
  Effect.flatMap(
    cluster.leader,
    (leader) => leader.id === excluded ? Effect.fail("same leader") : Effect.succeed(leader)
  )
    .pipe(
      Effect.retry(retrySchedule),
      Effect.orDie
    )

/** Waits until the node reports its status. */
export const statusOf = (cluster: KvCluster, id: string) =>
  Effect.orDie(Effect.retry(cluster.status(id), retrySchedule))

/** The highest term of any running node. */
export const term = (cluster: KvCluster) =>
  Effect.map(
    Effect.forEach(cluster.running, ({ id }) => Effect.option(cluster.status(id))),
    (all) => Math.max(...all.map((each) => each._tag === "Some" ? each.value.term : 0))
  )

/** Waits until a node has applied everything that the leader has committed. */
export const caughtUp = Effect.fnUntraced(function*(cluster: KvCluster, id: string) {
  const { commit } = yield* statusOf(cluster, (yield* cluster.leader).id)
  const behind = Effect.flatMap(
    statusOf(cluster, id),
    ({ applied }) => applied < commit ? Effect.fail("behind") : Effect.void
  )
  yield* Effect.orDie(Effect.retry(behind, retrySchedule))
})

/** Writes a value through the leader, retrying until it is acknowledged. */
export const write = (cluster: KvCluster, key: string, value: string) =>
  Effect.flatMap(cluster.leader, ({ http }) => cluster.request(http, `/kv/${key}`, { method: "PUT", body: value }))
    .pipe(
      Effect.retry(retrySchedule),
      Effect.orDie
    )

/** Performs a lease read. Returns `None` if the node rejects it or does not respond. */
export const leaseRead = (cluster: KvCluster, id: string, key: string) =>
  cluster.request(cluster.nodeOf(id).http, `/kv/${key}?consistency=lease`).pipe(
    Effect.flatMap(({ body, status }) =>
      status === 404 ? Effect.succeed("") : Effect.map(Schema.decodeEffect(Found)(body), ({ value }) => value)
    ),
    Effect.option
  )

/** Sends concurrent lease reads and asserts that each successful one returns `value`. Returns how many succeeded. */
export const assertFresh = Effect.fnUntraced(function*(cluster: KvCluster, id: string, key: string, value: string) {
  const reads = Array.from({ length: 8 }, () => leaseRead(cluster, id, key))
  const found = (yield* Effect.all(reads, { concurrency: "unbounded" })).flatMap((each) =>
    each._tag === "Some" ? [each.value] : []
  )
  assert.deepStrictEqual(found, found.map(() => value), `lease reads on ${id}`)
  return found.length
})

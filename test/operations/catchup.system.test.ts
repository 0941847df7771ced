/** Tests that a lagging node catches up from a snapshot, with real processes. */
import { assert, it } from "@effect/vitest"
import { Effect, Schedule, Schema } from "effect"
import { KvCluster } from "../fixtures/KvCluster.ts"

/** Each write has its own key, because concurrent writes may commit in any order. */
const writes = Array.from({ length: 1500 }, (_, index) => [`key-${index}`, `${index}`] as const)

/** Keeps fewer entries than the default, so that the log is compacted early. */
const launch = { shell: "export RAFT_entriesKept=300" }

const Listed = Schema.fromJsonString(Schema.Struct({ entries: Schema.Record(Schema.String, Schema.String) }))

const retrySchedule = Schedule.upTo(Schedule.spaced("50 millis"), { duration: "60 seconds" })

it.live(
  "a node that missed 1,500 writes catches up from a snapshot and serves reads",
  () =>
    Effect.gen(function*() {
      const cluster = yield* KvCluster.make
      yield* cluster.startAll(launch)
      const leader = yield* cluster.leader
      const lagging = cluster.otherThan(leader.id)
      yield* cluster.stop(lagging.id, "SIGKILL")
      const write = ([key, body]: readonly [string, string]) =>
        Effect.retry(cluster.request(leader.http, `/kv/${key}`, { method: "PUT", body }), retrySchedule)

      yield* Effect.forEach(writes, write, { concurrency: 128, discard: true })
      yield* cluster.request(leader.http, "/admin/snapshot", { method: "POST" })
      // Wait until compaction has removed entries that the node needs.
      const { commit, first } = yield* Effect.retry(
        Effect.flatMap(
          cluster.log(leader.id),
          (log) => log.first > 100 ? Effect.succeed(log) : Effect.fail("not compacted yet")
        ),
        retrySchedule
      )
      assert.isAtLeast(commit, writes.length)
      yield* cluster.start(lagging.id, launch)

      yield* Effect.retry(
        Effect.flatMap(
          cluster.status(lagging.id),
          ({ applied }) => applied >= commit ? Effect.void : Effect.fail("behind")
        ),
        retrySchedule
      )
      assert.isAtLeast((yield* cluster.log(lagging.id)).snapshot, first)
      const { body } = yield* Effect.retry(
        cluster.request(lagging.http, `/kv?prefix=key-&limit=${writes.length}&consistency=linearizable`),
        retrySchedule
      )
      const { entries } = yield* Schema.decodeEffect(Listed)(body)
      assert.deepStrictEqual(entries, Object.fromEntries(writes))
    }).pipe(Effect.scoped)
)

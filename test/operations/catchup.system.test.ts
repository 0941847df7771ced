/** Tests that a lagging node catches up from a snapshot, with real processes. */
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { exportBusyMachine } from "../fixtures/busyMachine.ts"
import { KvCluster } from "../fixtures/KvCluster.ts"

/** Each write has its own key, because concurrent writes may commit in any order. */
const writes = Array.from({ length: 1500 }, (_, index) => [`key-${index}`, `${index}`] as const)

/** Keeps fewer entries than the default, so that the log is compacted early. Only the first leader compacts it. */
const launch = { shell: `${exportBusyMachine} RAFT_ENTRIES_KEPT=300` }

const Listed = Schema.fromJsonString(Schema.Struct({ entries: Schema.Record(Schema.String, Schema.String) }))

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
        cluster.eventually(`${key} is written`, cluster.request(leader.http, `/kv/${key}`, { method: "PUT", body }), {
          every: 50
        })

      yield* Effect.forEach(writes, write, { concurrency: 128, discard: true })
      yield* cluster.request(leader.http, "/admin/snapshot", { method: "POST" })
      // Wait until compaction has removed entries that the node needs.
      const { commit, first } = yield* cluster.eventually("the log is compacted", cluster.log(leader.id), {
        until: (log) => log.first > 100,
        every: 50
      })
      assert.isAtLeast(commit, writes.length)
      yield* cluster.start(lagging.id, launch)

      yield* cluster.eventually(`${lagging.id} has caught up`, cluster.status(lagging.id), {
        until: ({ applied }) => applied >= commit,
        every: 50
      })
      assert.isAtLeast((yield* cluster.log(lagging.id)).snapshot, first)
      const { body } = yield* cluster.eventually(
        `${lagging.id} serves a read`,
        cluster.request(lagging.http, `/kv?prefix=key-&limit=${writes.length}&consistency=linearizable`),
        { every: 50 }
      )
      const { entries } = yield* Schema.decodeEffect(Listed)(body)
      assert.deepStrictEqual(entries, Object.fromEntries(writes))
    }).pipe(Effect.scoped)
)

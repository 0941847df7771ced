/**
 * Tests recovery from WAL corruption caused by a machine crash or a failing disk.
 *
 * The test cannot see which bytes were fsynced, so a truncation may remove acknowledged entries. It therefore corrupts
 * one node at a time, after the other two have all entries.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { copyFile, readFile, writeFile } from "node:fs/promises"
import { corrupt, type Corruption, newestSegment } from "../fixtures/Corruption.ts"
import { KvCluster } from "../fixtures/KvCluster.ts"
import * as Leadership from "../fixtures/Leadership.ts"
import * as Workload from "../fixtures/Workload.ts"

/**
 * The allowed outcomes. A node must recover from anything that a crash can leave. It repairs other corruption from its
 * peers, or rejects the log if it cannot.
 */
const expected: Readonly<Record<Corruption, ReadonlyArray<"recovered" | "rejected">>> = {
  "truncate tail": ["recovered"],
  "truncate anywhere": ["recovered", "rejected"],
  zeroes: ["recovered"],
  garbage: ["recovered"],
  "bit flip": ["recovered", "rejected"]
}

/** Even indexes hit the leader, which has been replaced when it restarts. The tail truncation must hit a follower. */
const corruptions: ReadonlyArray<Corruption> = ["garbage", "truncate tail", "bit flip", "zeroes", "truncate anywhere"]

it.live(
  "a node with a truncated or corrupt log recovers all committed data or reports the corruption",
  () =>
    Effect.gen(function*() {
      const cluster = yield* KvCluster.three({ timeout: 3000 })
      yield* cluster.startAll()
      const { clients, stopClients } = yield* Workload.start(cluster, ["a", "b", "c"])

      for (const [round, corruption] of corruptions.entries()) {
        yield* Workload.progress(clients, 10)
        const leader = yield* cluster.leader
        const { id } = round % 2 === 0 ? leader : cluster.otherThan(leader.id)
        yield* cluster.stop(id, "SIGKILL")
        // Progress now needs both other nodes, so both have all acknowledged writes.
        yield* Workload.progress(clients, 10)
        const file = yield* newestSegment(cluster.dataOf(id))
        // Drop the zero padding after the last record.
        const padded = yield* Effect.promise(() => readFile(file))
        const bytes = padded.subarray(0, padded.findLastIndex((byte) => byte !== 0) + 1)
        const corrupted = yield* corrupt(corruption, bytes)
        yield* Effect.promise(() => copyFile(file, `${file}.kept`))
        yield* Effect.promise(() => writeFile(file, corrupted))

        yield* cluster.start(id)
        const recovered = Effect.as(Leadership.caughtUp(cluster, id), "recovered" as const)
        const rejected = Effect.map(cluster.awaitExit(id), (code) => {
          assert.strictEqual(code, 1)
          return "rejected" as const
        })
        const outcome = yield* Effect.raceFirst(recovered, rejected)
        const what = `${corruption}: ${bytes.length} bytes, ${corrupted.length} of them left`
        assert.include(expected[corruption], outcome, `${what}\n${cluster.stderr.join("")}`)
        // The node was a follower, so the leader detects that acknowledged entries are missing.
        if (corruption === "truncate tail") {
          assert.match(
            cluster.stderr.join(""),
            new RegExp(`${id} has lost entries up to \\d+ that it had acknowledged`),
            what
          )
        }
        if (outcome === "rejected") {
          const output = cluster.stderr.filter((line) => line.startsWith(`${id}: `)).join("")
          assert.match(output, new RegExp(`${file} is damaged at byte \\d+: `), what)
          // The node left the file unchanged, so the log can still be repaired.
          assert.isTrue(corrupted.equals(yield* Effect.promise(() => readFile(file))), what)
          yield* Effect.promise(() => copyFile(`${file}.kept`, file))
          yield* cluster.start(id)
          yield* Leadership.caughtUp(cluster, id)
        }
      }
      yield* stopClients

      yield* Workload.assertConsistent(clients)
    }).pipe(Effect.scoped, Random.withSeed(process.env["SEED"] ?? "damage"))
)

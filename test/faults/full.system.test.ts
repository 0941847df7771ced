/**
 * Tests a full disk, using a small mount or, where mounting is unavailable, a file size limit. Both make a write fail
 * partway.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { readdir, stat } from "node:fs/promises"
import { join } from "node:path"
import { ifComplete } from "../fixtures/completeRun.ts"
import { KvCluster } from "../fixtures/KvCluster.ts"
import * as Leadership from "../fixtures/Leadership.ts"
import * as SmallDisk from "../fixtures/SmallDisk.ts"
import * as Workload from "../fixtures/Workload.ts"

/** Limits and restores a node's free disk space. */
interface SpaceLimit {
  readonly launch: { readonly shell?: string }
  /** Leaves so little space that the disk soon fills. */
  readonly start: (id: string) => Effect.Effect<void>
  readonly end: (id: string) => Effect.Effect<void>
  readonly error: "ENOSPC" | "EFBIG"
}

const bySmallDisk = (cluster: KvCluster, { setFreeSpace, shell }: SmallDisk.SmallDisk): SpaceLimit => ({
  launch: { shell },
  start: (id) => setFreeSpace(cluster.dataOf(id), 512),
  end: (id) => setFreeSpace(cluster.dataOf(id), 128 * 1024),
  error: "ENOSPC"
})

/** The unit of `ulimit -f` in a POSIX shell. */
const block = 512

/** The size of a node's largest file. */
const largest = (cluster: KvCluster, id: string) =>
  Effect.promise(async () => {
    const files = await readdir(cluster.dataOf(id))
    const sizes = await Promise.all(files.map(async (file) => (await stat(join(cluster.dataOf(id), file))).size))
    return Math.max(...sizes)
  })

const byFileSize = (cluster: KvCluster): SpaceLimit => ({
  launch: {},
  start: Effect.fnUntraced(function*(id) {
    yield* cluster.stop(id, "SIGTERM")
    const blocks = Math.ceil((yield* largest(cluster, id)) / block) + 128
    yield* cluster.start(id, { shell: `ulimit -f ${blocks}` })
  }),
  end: () => Effect.void,
  error: "EFBIG"
})

const spaceLimitOf = Effect.fnUntraced(function*(cluster: KvCluster) {
  const disks = yield* SmallDisk.mount(cluster.nodes.map(({ id }) => cluster.dataOf(id)))
  if (typeof disks !== "string") return bySmallDisk(cluster, disks)
  console.log(`cannot mount a small disk, using a file size limit instead: ${disks}`)
  return byFileSize(cluster)
})

/** Writes continuously. */
const fill = (cluster: KvCluster) =>
  Effect.forever(Leadership.write(cluster, "filler", "x".repeat(8 * 1024)), { disableYield: true })

it.live(
  "a node with a full disk stops, logs the cause, and recovers once space is freed",
  () =>
    Effect.gen(function*() {
      const cluster = yield* KvCluster.three({ timeout: 3000 })
      const { start, end, error, launch } = yield* spaceLimitOf(cluster)
      yield* cluster.startAll(launch)
      const { clients, stopClients } = yield* Workload.start(cluster, ["a", "b", "c"])

      for (const role of [...ifComplete("follower"), "leader"] as const) {
        yield* Workload.progress(clients, 10)
        const { id } = yield* cluster.leader
        const full = role === "leader" ? id : cluster.otherThan(id).id
        yield* start(full)
        yield* Leadership.caughtUp(cluster, full)
        // A file size limit does not reduce the reported free space, so it causes no warning.
        if (error === "ENOSPC") yield* cluster.awaitStderr(full, "the disk is almost full")
        if (role === "leader") yield* cluster.atLeader("/admin/transfer", "POST", { to: full })
        const filling = yield* Effect.forkChild(fill(cluster))
        const code = yield* Effect.orDie(Effect.timeout(cluster.awaitExit(full), "2 minutes"))
        yield* Fiber.interrupt(filling)

        assert.strictEqual(code, 1)
        const output = cluster.stderr.filter((line) => line.startsWith(`${full}: `)).join("")
        assert.match(output, new RegExp(`the node has stopped \\(Storage\\): .*\\.wal.*${error}`))
        yield* Workload.progress(clients, 10)
        yield* end(full)
        yield* cluster.start(full, launch)
        yield* Leadership.caughtUp(cluster, full)
      }
      yield* Workload.progress(clients, 10)
      yield* stopClients

      yield* Workload.assertConsistent(clients)
      yield* Effect.forEach(cluster.nodes, ({ id }) => cluster.stop(id, "SIGKILL"))
      yield* cluster.startAll(launch)
      assert.deepStrictEqual(yield* Workload.missing(clients), [])
    }).pipe(Effect.scoped)
)

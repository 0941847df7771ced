/**
 * Measures lightly loaded in-memory nodes: three with one caller, three idle, and one that restarts after a load.
 * Prints one JSON line per result.
 */
import { RaftNode } from "@effect-raft/node"
import { Effect, Layer } from "effect"
import { MemoryNetwork, MemoryStorage, Raft, RaftConfig } from "effect-raft"
import { measure, named, report, Store, upTo } from "./Store.ts"

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))

/** How long idle nodes are measured, in milliseconds. */
const idle = 3000

/** The number of concurrent callers during a load. */
const callers = 256

const threeNodes = (size: number) =>
  Effect.gen(function*() {
    const network = MemoryNetwork.make()
    const node = (id: string) =>
      Layer.build(
        RaftNode.layerSimulated([Store.holding(size)])({ id, bootstrap: { members } }).pipe(
          Layer.provide(MemoryStorage.layer),
          Layer.provide(MemoryNetwork.layerTransport),
          Layer.provide(Layer.succeed(MemoryNetwork.MemoryNetwork, network)),
          Layer.fresh
        )
      )
    const [first] = yield* Effect.forEach(members, ({ id }) => node(id), { concurrency: "unbounded" })
    if (first === undefined) return
    const { Put } = yield* Effect.provide(Store, first)
    yield* measure(`1 caller on 3 nodes, map of ${named(size)} keys`, (key) => Put({ key }))
    yield* Effect.sleep(500)
    const before = process.cpuUsage()
    yield* Effect.sleep(idle)
    const { system, user } = process.cpuUsage(before)
    report(`3 idle nodes, map of ${named(size)} keys`, "% of a core", (system + user) / idle / 10)
  })

const restarted = (size: number) =>
  Effect.gen(function*() {
    const disk = MemoryStorage.makeDisk()
    const node = RaftNode.layerSimulated([Store.holding(0)])({
      id: "n1",
      bootstrap: { members: [{ id: "n1", address: "" }] }
    }).pipe(
      Layer.provide(MemoryStorage.layerDisk(disk)),
      Layer.provide(MemoryNetwork.layerTransport),
      Layer.provide(MemoryNetwork.layer()),
      Layer.provide(RaftConfig.layer({ requestTimeout: 120_000 })),
      Layer.fresh
    )
    const load = Effect.gen(function*() {
      const { Put } = yield* Store
      yield* Effect.forEach(upTo(size), (key) => Put({ key }), { concurrency: callers, discard: true })
      const { applied, snapshot } = yield* (yield* Raft.Raft).status
      report(`start after ${named(size)} commands`, "entries to apply", applied - snapshot)
    })
    yield* Effect.provide(load, node)
    const before = performance.now()
    yield* Effect.provide(Effect.flatMap(Store, ({ Get }) => Get({ key: 1 })), node)
    report(`start after ${named(size)} commands`, "ms to first response", performance.now() - before)
  })

for (const size of [10_000, 100_000]) await Effect.runPromise(Effect.scoped(threeNodes(size)))
for (const size of [100_000, 1_000_000]) await Effect.runPromise(restarted(size))
process.exit(0)

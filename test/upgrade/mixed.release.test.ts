/** Tests a cluster that mixes two released versions and the current version, with remote clients of all three. */
import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { KvCluster } from "../fixtures/KvCluster.ts"
import * as Leadership from "../fixtures/Leadership.ts"
import * as Mixed from "./MixedClients.ts"

const first = await Mixed.load("651e3a0")
const second = await Mixed.load("0a2bae3")
const { current } = Mixed
const versions = { "651e3a0": first.service, "0a2bae3": second.service, current: current.service }

const concurrently = { concurrency: "unbounded" } as const

/** Sends commands that only the next version of the service supports. Returns the errors for each client version. */
const sendNextCommands = Effect.fnUntraced(function*(cluster: KvCluster) {
  const errors = yield* Effect.forEach(
    Object.values(versions),
    ({ clients, NextCounts }) =>
      Effect.forEach(Mixed.transports, (transport) =>
        Effect.gen(function*() {
          const counts = yield* NextCounts
          const commands = [
            counts.AddTwice({ client: "next", number: 1 }),
            counts.Add({ client: "next", number: 2, isDouble: true })
          ]
          return yield* Effect.forEach(
            commands,
            (each) => Effect.match(each, { onSuccess: () => "applied", onFailure: ({ _tag }) => _tag }),
            concurrently
          )
        }).pipe(Effect.provide(clients[transport]([NextCounts], cluster.nodes))), concurrently),
    concurrently
  )
  return errors.map((each) => [...new Set(each.flat())])
})

/** Upgrades every node, and rolls one back in between. After the second step, three versions run together. */
const steps = [
  ["n1", second],
  ["n2", current],
  ["n1", first],
  ["n1", current],
  ["n3", second],
  ["n3", current]
] as const

it.live("clients and nodes of all versions interoperate during an upgrade and a rollback", () =>
  Effect.gen(function*() {
    const cluster = yield* KvCluster.three({ name: "counts" })
    yield* cluster.startAll(first.launch)
    const { clients, stopClients } = yield* Mixed.start(cluster, versions)
    yield* Mixed.progress(cluster, clients)

    for (const [id, { launch }] of steps) {
      yield* cluster.stop(id, "SIGTERM")
      yield* cluster.start(id, launch)
      yield* Leadership.caughtUp(cluster, id)
      yield* Mixed.progress(cluster, clients)
    }
    yield* stopClients

    Mixed.assertConsistent(clients, yield* Mixed.convergedState(cluster))
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([]))))

it.live("a command that some member does not support fails for all clients, and stops no node", () =>
  Effect.gen(function*() {
    const cluster = yield* KvCluster.three({ name: "counts" })
    // n2 is rolled back below.
    yield* cluster.start("n1", { ...current.launch, flags: ["--reversible"] })
    yield* cluster.start("n3", current.launch)
    yield* cluster.start("n2", { ...current.launch, flags: ["--next"] })
    const { clients, stopClients } = yield* Mixed.start(cluster, versions)
    yield* Mixed.progress(cluster, clients)
    assert.deepStrictEqual(yield* sendNextCommands(cluster), [["Unknown"], ["Busy"], ["Busy"]])

    // A node of this old version has no admission check, so the leader performs it.
    yield* cluster.stop("n2", "SIGTERM")
    yield* cluster.start("n2", { ...first.launch, flags: ["--next"] })
    yield* Leadership.caughtUp(cluster, "n2")
    const [, , ofCurrent = []] = yield* sendNextCommands(cluster)
    assert.includeMembers(["Busy", "Unknown"], [...ofCurrent])
    yield* Mixed.progress(cluster, clients)
    yield* stopClients

    assert.notProperty(yield* Mixed.convergedState(cluster), "next")
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([]))))

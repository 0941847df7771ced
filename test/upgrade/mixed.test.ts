/** Nodes of two releases and of today in one cluster, with clients of all three outside of it. */
import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { KvCluster } from "../KvCluster.ts"
import * as Leadership from "../Leadership.ts"
import * as Mixed from "./MixedClients.ts"

const first = await Mixed.load("651e3a0")
const second = await Mixed.load("0a2bae3")
const { today } = Mixed
const versions = { "651e3a0": first.service, "0a2bae3": second.service, today: today.service }

const together = { concurrency: "unbounded" } as const

/** Asks for what only the next release of the service has. Returns the errors by the release of the client. */
const askForNext = Effect.fnUntraced(function*(cluster: KvCluster) {
  const errors = yield* Effect.forEach(
    Object.values(versions),
    ({ clients, NextCounts }) =>
      Effect.forEach(Mixed.ways, (way) =>
        Effect.gen(function*() {
          const counts = yield* NextCounts
          const news = [
            counts.AddTwice({ client: "next", number: 1 }),
            counts.Add({ client: "next", number: 2, isDouble: true })
          ]
          return yield* Effect.forEach(
            news,
            (each) => Effect.match(each, { onSuccess: () => "counted", onFailure: ({ _tag }) => _tag }),
            together
          )
        }).pipe(Effect.provide(clients[way]([NextCounts], cluster.places))), together),
    together
  )
  return errors.map((each) => [...new Set(each.flat())])
})

/** Each node is upgraded, and one of them goes back meanwhile. After the second step, three releases run together. */
const steps = [["n1", second], ["n2", today], ["n1", first], ["n1", today], ["n3", second], ["n3", today]] as const

it.live("clients and nodes of all releases work together, during an upgrade and a way back", () =>
  Effect.gen(function*() {
    const cluster = yield* KvCluster.three({ name: "counts" })
    yield* cluster.startAll(first.launch)
    const { clients, rest } = yield* Mixed.begin(cluster, versions)
    yield* Mixed.progress(clients)

    for (const [id, { launch }] of steps) {
      yield* cluster.stop(id, "SIGTERM")
      yield* cluster.start(id, launch)
      yield* Leadership.caughtUp(cluster, id)
      yield* Mixed.progress(clients)
    }
    yield* rest

    Mixed.holdsUp(clients, yield* Mixed.agreed(cluster))
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([]))))

it.live("what a member does not know yet is refused to all clients, and stops nobody", () =>
  Effect.gen(function*() {
    const cluster = yield* KvCluster.three({ name: "counts" })
    // n2 is rolled back below.
    yield* cluster.start("n1", { ...today.launch, flags: ["--reversible"] })
    yield* cluster.start("n3", today.launch)
    yield* cluster.start("n2", { ...today.launch, flags: ["--next"] })
    const { clients, rest } = yield* Mixed.begin(cluster, versions)
    yield* Mixed.progress(clients)
    assert.deepStrictEqual(yield* askForNext(cluster), [["Unknown"], ["Busy"], ["Busy"]])

    // A node of the release asks nobody whether they know a command. The leader does.
    yield* cluster.stop("n2", "SIGTERM")
    yield* cluster.start("n2", { ...first.launch, flags: ["--next"] })
    yield* Leadership.caughtUp(cluster, "n2")
    const [, , ofToday = []] = yield* askForNext(cluster)
    assert.includeMembers(["Busy", "Unknown"], [...ofToday])
    yield* Mixed.progress(clients)
    yield* rest

    assert.notProperty(yield* Mixed.agreed(cluster), "next")
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([]))))

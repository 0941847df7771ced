/**
 * Runs real processes under a seeded fault schedule. A seed determines the faults, their targets and their order. The
 * timing depends on the machine.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Random } from "effect"
import { readFile, writeFile } from "node:fs/promises"
import { corrupt, newestSegment } from "../fixtures/Corruption.ts"
import { KvCluster } from "../fixtures/KvCluster.ts"
import * as Leadership from "../fixtures/Leadership.ts"
import { Links } from "../fixtures/Links.ts"
import * as Workload from "../fixtures/Workload.ts"
import { SeededRandom } from "../wholenode/SeededRandom.ts"

const seedVariable = process.env["SEED"]
const seed = Number(seedVariable ?? 1)

/** A fault on one node. `duration` is in milliseconds. */
interface Fault {
  readonly kind:
    | "kill"
    | "blackout"
    | "pause"
    | "isolate"
    | "cut outbound"
    | "cut inbound"
    | "slow"
    | "damage"
    | "transfer"
  readonly toLeader: boolean
  readonly duration: number
}

const generate = (random: SeededRandom): Fault => ({
  kind: random.pick(
    "kill",
    "blackout",
    "pause",
    "isolate",
    "cut outbound",
    "cut inbound",
    "slow",
    "damage",
    "transfer"
  ),
  toLeader: random.happens(0.5),
  duration: random.pick(random.between(20, 300), random.between(300, 2000))
})

interface Fixture {
  readonly cluster: KvCluster
  readonly links: Links
  readonly clients: Workload.Clients
}

/** Corrupts the WAL tail as a crash could, after the other two nodes have all entries. */
const damage = Effect.fnUntraced(function*({ clients, cluster }: Fixture, id: string) {
  yield* cluster.stop(id, "SIGKILL")
  yield* Workload.progress(clients, 10)
  const file = yield* newestSegment(cluster.dataOf(id))
  const bytes = yield* Effect.promise(() => readFile(file))
  const corruption = (yield* Random.nextBoolean) ? "truncate tail" : "garbage"
  const corrupted = yield* corrupt(corruption, bytes)
  yield* Effect.promise(() => writeFile(file, corrupted))
  yield* cluster.start(id)
})

const inject = Effect.fnUntraced(function*(fixture: Fixture, { kind, duration, toLeader }: Fault) {
  const { cluster, links } = fixture
  const leader = yield* cluster.leader
  const { id } = toLeader ? leader : cluster.otherThan(leader.id)
  const others = cluster.nodes.flatMap((node) => node.id === id ? [] : [node.id])
  const during = (corruption: Effect.Effect<unknown>, undo: Effect.Effect<unknown>) =>
    Effect.asVoid(Effect.andThen(corruption, Effect.andThen(Effect.sleep(duration), undo)))
  switch (kind) {
    case "kill":
      yield* during(cluster.stop(id, "SIGKILL"), cluster.start(id))
      break
    case "blackout":
      yield* during(
        Effect.forEach(cluster.nodes, (node) => cluster.stop(node.id, "SIGKILL"), { concurrency: "unbounded" }),
        cluster.startAll()
      )
      break
    case "pause":
      yield* during(cluster.send(id, "SIGSTOP"), cluster.send(id, "SIGCONT"))
      break
    case "isolate":
      yield* during(links.isolate(id), links.heal)
      break
    case "cut outbound":
      yield* during(links.cut([id], others), links.heal)
      break
    case "cut inbound":
      yield* during(links.cut(others, [id]), links.heal)
      break
    case "slow":
      yield* during(links.slow(40, 1024 * 1024), links.slow(0, Number.POSITIVE_INFINITY))
      break
    case "damage":
      yield* damage(fixture, id)
      break
    case "transfer":
      yield* cluster.atLeader("/admin/transfer", "POST", { to: id === leader.id ? others[0] : id })
  }
  yield* Leadership.caughtUp(cluster, id)
})

it.live("processes lose no acknowledged write under a sequence of faults", () => {
  const random = new SeededRandom(seed)
  const schedule = Array.from({ length: seedVariable === undefined ? 3 : 15 }, () => generate(random))
  const description = schedule.map(({ kind, duration, toLeader }) =>
    `${kind} ${toLeader ? "leader" : "follower"} ${duration}`
  )
  return Effect.gen(function*() {
    const cluster = yield* KvCluster.three({ timeout: 700, isProxied: true })
    const links = yield* Links.between(cluster.nodes)
    yield* cluster.startAll()
    const { clients, stopClients } = yield* Workload.start(cluster, ["a", "b", "c", "d"])
    for (const fault of schedule) {
      yield* Workload.progress(clients, 10)
      yield* inject({ cluster, links, clients }, fault)
    }
    yield* Workload.progress(clients, 10)
    yield* stopClients

    yield* Workload.assertConsistent(clients)
    yield* Effect.forEach(cluster.nodes, ({ id }) => cluster.stop(id, "SIGKILL"), { concurrency: "unbounded" })
    yield* cluster.startAll()
    assert.deepStrictEqual(yield* Workload.missing(clients), [])
  }).pipe(
    Effect.scoped,
    Effect.onError(() => Effect.sync(() => console.log(`seed ${seed}: ${description.join(", ")}`))),
    Random.withSeed(`${seed}`)
  )
})

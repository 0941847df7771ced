/** Tests on whole nodes in virtual time that the cluster quickly gets a responsive leader while a node cannot serve. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Exit, Fiber, Layer, Schema } from "effect"
import { Locks, Raft, Replicated, StateMachine } from "effect-raft"

const config = { electionTimeout: 500, heartbeatInterval: 75 }

class Shop extends Replicated.Service<Shop>()("test/Shop", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ success: Schema.Int }) },
  queries: {}
}) {}

const functions = { Add: (sum: number) => [sum + 1, sum + 1] as const }
const older = Shop.toLayer(0, functions)
/** Once all members run this version, the older one cannot apply any further entries. */
const newer = Shop.toLayer(0, functions, { due: () => Number.POSITIVE_INFINITY, onDue: (sum) => sum })

const add = Effect.flatMap(Shop, (shop) => shop.Add())
const propose = Effect.flatMap(Raft.Raft, (raft) => raft.propose(new Uint8Array(1)))
const transfer = (to: string) => Effect.exit(Effect.flatMap(Raft.Raft, (raft) => raft.transfer(to)))
const leader = Effect.flatMap(Raft.Raft, (raft) => Effect.map(raft.status, (status) => status.leader))

type Cluster<Services> = TestCluster.ScenarioCluster<Services | Raft.Raft>

/** Returns the time until a command on this node succeeds, in milliseconds. */
const timeToSuccess = Effect.fnUntraced(function*<Services, A, E>(
  cluster: Cluster<Services>,
  id: string,
  command: Effect.Effect<A, E, Services | Raft.Raft>
) {
  const start = yield* Clock.currentTimeMillis
  while (Exit.isFailure(yield* Effect.exit(cluster.node(id).run(command)))) yield* Effect.sleep(10)
  return (yield* Clock.currentTimeMillis) - start
})

const third = (...known: ReadonlyArray<string | undefined>) =>
  ["n1", "n2", "n3"].find((id) => !known.includes(id)) ?? assert.fail("there is no third node")

/** Three nodes, of which n1 was rolled back to the older version, so its state machine is blocked. */
const withBlockedNode = (
  body: (cluster: Cluster<Shop>) => Effect.Effect<ReadonlyArray<number>>,
  members: TestCluster.ScenarioOptions["members"] = {}
) => {
  const layers = new Map([["n1", newer]])
  return TestCluster.scenario(
    (options) => (layers.get(options.id) ?? newer)(options),
    (cluster) =>
      Effect.gen(function*() {
        yield* Effect.sleep("5 seconds")
        yield* cluster.leader.run(add)
        yield* cluster.node("n1").stop
        layers.set("n1", older)
        yield* cluster.start("n1")
        yield* Effect.sleep("5 seconds")
        return yield* body(cluster)
      }),
    { config, members }
  )
}

describe("while a state machine is blocked on a newer version", () => {
  it.effect("the cluster recovers within three seconds when its healthy leader stops", () =>
    Effect.gen(function*() {
      const [took = 0] = yield* withBlockedNode((cluster) =>
        Effect.gen(function*() {
          yield* cluster.leader.run(transfer("n2"))
          yield* Effect.sleep("1 second")
          yield* cluster.node("n2").stop
          return [yield* timeToSuccess(cluster, "n3", add)]
        })
      )
      assert.isBelow(took, 3000)
    }))

  it.effect("repeated leadership transfers do not get slower", () =>
    Effect.gen(function*() {
      const body = (cluster: Cluster<Shop>) =>
        Effect.forEach(Array.from({ length: 8 }), () =>
          Effect.gen(function*() {
            yield* cluster.node("n2").kill
            yield* Effect.sleep("2 seconds")
            yield* cluster.start("n2")
            const took = yield* timeToSuccess(cluster, "n2", add)
            yield* Effect.sleep("3 seconds")
            return took
          }))
      // Without n2, only n1 can be elected.
      const all = yield* withBlockedNode(body, { n3: { isWitness: true } })
      for (const took of all) assert.isBelow(took, 5000, all.join())
    }))

  it.effect("a blocked node that an operator makes leader transfers leadership away", () =>
    Effect.gen(function*() {
      const [took = 0] = yield* withBlockedNode((cluster) =>
        Effect.gen(function*() {
          yield* cluster.leader.run(transfer("n1"))
          return [yield* timeToSuccess(cluster, "n3", add)]
        })
      )
      assert.isBelow(took, 2000)
    }))
})

/** Three nodes that take a millisecond per command. n2 restarts and has 10,000 commands to replay. */
const withReplayingNode = <A>(
  body: (cluster: Cluster<never>, leader: string) => Effect.Effect<A>
) => {
  const machine = Layer.sync(StateMachine.StateMachine, () => {
    const whole = { apply: () => [], read: () => 0, snapshot: () => new Uint8Array(1), restore: () => {} }
    return StateMachine.StateMachine.of({
      ...StateMachine.makeBatched(whole),
      apply: (commands) => Effect.as(Effect.sleep(commands.length), commands.map(() => "done"))
    })
  })
  return TestCluster.scenario(
    (options) => Raft.layer({ ...options, forwards: true }).pipe(Layer.provide(machine)),
    (cluster: Cluster<never>) =>
      Effect.gen(function*() {
        const thousand = Effect.all(Array.from({ length: 1000 }, () => propose), { concurrency: "unbounded" })
        for (let count = 0; count < 10; count++) yield* cluster.leader.run(thousand)
        if ((yield* cluster.node("n3").run(leader)) === "n2") yield* cluster.leader.run(transfer("n3"))
        yield* cluster.node("n2").kill
        yield* Effect.sleep("1 second")
        yield* cluster.start("n2")
        yield* Effect.sleep("500 millis")
        return yield* body(cluster, (yield* cluster.node("n3").run(leader)) ?? "")
      }),
    // n2 would win every election if it had no log to replay.
    { config: { ...config, snapshotEntries: 0 }, members: { n2: { priority: 2 } } }
  )
}

describe("while a node replays its log", () => {
  for (const end of ["kill", "stop"] as const) {
    it.effect(`another node becomes leader after a ${end} of the leader`, () =>
      Effect.gen(function*() {
        const took = yield* withReplayingNode((cluster, first) =>
          Effect.andThen(cluster.node(first)[end], timeToSuccess(cluster, third(first, "n2"), propose))
        )
        assert.isBelow(took, 3000)
      }))
  }

  it.effect("a leadership transfer to it does not delay commands", () =>
    Effect.gen(function*() {
      const all = yield* withReplayingNode((cluster, first) =>
        Effect.gen(function*() {
          yield* Effect.forkChild(cluster.node(first).run(transfer("n2")))
          yield* Effect.sleep(50)
          return [
            yield* timeToSuccess(cluster, first, propose),
            yield* timeToSuccess(cluster, third(first, "n2"), propose)
          ]
        })
      )
      for (const took of all) assert.isBelow(took, 1000)
    }))
})

it.effect("a transfer to a crashed member does not delay commands on the leader", () =>
  Effect.gen(function*() {
    const took = yield* TestCluster.scenario(newer, (cluster) =>
      Effect.gen(function*() {
        yield* cluster.leader.run(add)
        const first = (yield* cluster.leader.run(leader)) ?? ""
        const dead = yield* cluster.node(third(first)).kill
        yield* Effect.sleep("2 seconds")
        yield* cluster.node(first).run(add)
        yield* Effect.forkChild(cluster.node(first).run(transfer(dead)))
        yield* Effect.sleep(50)
        return yield* timeToSuccess(cluster, first, add)
      }), { config })
    assert.isBelow(took, 1000)
  }))

describe("a lock has one owner", () => {
  const disruptions: Readonly<Record<string, (cluster: Cluster<Locks.Locks>) => Effect.Effect<ReadonlyArray<string>>>> =
    {
      "after the leader crashes": (cluster) =>
        Effect.map(cluster.leader.kill, (dead) => ["n1", "n2", "n3"].filter((id) => id !== dead)),
      "after a leadership transfer": (cluster) =>
        Effect.gen(function*() {
          const first = yield* cluster.node("n1").run(leader)
          yield* Effect.forkChild(cluster.leader.run(transfer(third(first))))
          return ["n1", "n2", "n3"]
        }),
      "after all nodes restart": (cluster) =>
        Effect.gen(function*() {
          const ids = ["n1", "n2", "n3"]
          yield* Effect.forEach(ids, (id) => cluster.node(id).kill)
          yield* Effect.forEach(ids, cluster.start)
          return ids
        })
    }
  for (const [when, disrupt] of Object.entries(disruptions)) {
    it.effect(when, () =>
      Effect.gen(function*() {
        let maxOwners = 0
        const exits = yield* TestCluster.scenario(Locks.layer, (cluster) =>
          Effect.gen(function*() {
            yield* cluster.leader.run(Locks.withLock("earlier", () => Effect.void))
            yield* Effect.sleep("1 minute")
            yield* cluster.network.change({ delay: [2, 5] })
            let owners = 0
            const work = Locks.withLock("job", () => {
              maxOwners = Math.max(maxOwners, ++owners)
              return Effect.ensuring(Effect.sleep("5 seconds"), Effect.sync(() => void owners--))
            })
            const jobs = yield* Effect.forEach(
              yield* disrupt(cluster),
              (id) => Effect.forkChild(Effect.exit(cluster.node(id).run(work)))
            )
            return yield* Effect.forEach(jobs, Fiber.join)
          }), { config })
        assert.isTrue(exits.every(Exit.isSuccess), exits.join())
        assert.strictEqual(maxOwners, 1)
      }))
  }
})

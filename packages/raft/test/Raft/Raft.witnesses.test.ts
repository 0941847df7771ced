/** Whole nodes beside members that cannot lead, while clients write without a pause. */
import { TestCluster } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { Raft } from "effect-raft"
import { add, config, type Counter, total, Volumes } from "../fixtures/CounterCluster.ts"

const witness = { isWitness: true }
const first = { priority: 3 }
const pair = { nodes: 3, members: { n1: first, n3: witness } }

type Cluster = TestCluster.ScenarioCluster<Counter | Raft.Raft>

interface Case {
  readonly nodes: number
  readonly members: Readonly<Record<string, { readonly priority?: number; readonly isWitness?: boolean }>>
  /** The node whose disk is five times slower than the others. */
  readonly slow?: string
  readonly during: (cluster: Cluster) => ReadonlyArray<Effect.Effect<unknown, unknown>>
  /** The machines that die at the end. */
  readonly loses?: ReadonlyArray<string>
}

/** Returns the last acknowledged total, the longest pause between replies, and the total of the survivors. */
const run = ({ during, loses = [], members, nodes, slow }: Case) => {
  const volumes = new Volumes()
  return TestCluster.scenario(volumes.node, (cluster) =>
    Effect.gen(function*() {
      yield* cluster.network.change({ delay: [1, 2] })
      let acknowledged = yield* cluster.leader.run(add)
      yield* Effect.sleep(600)
      if (slow !== undefined) volumes.latencies.set(slow, 20)
      let longest = 0
      let last = yield* Clock.currentTimeMillis
      const record = (reply: number) =>
        Effect.map(Clock.currentTimeMillis, (now) => {
          acknowledged = Math.max(acknowledged, reply)
          longest = Math.max(longest, now - last)
          last = now
        })
      const write = cluster.leader.run(add).pipe(Effect.flatMap(record), Effect.catchCause(() => Effect.sleep(5)))
      const clients = yield* Effect.forEach(
        [0, 3],
        (delay) => Effect.forkChild(Effect.delay(Effect.forever(write), delay))
      )
      yield* Effect.sleep(50)
      yield* Effect.all(during(cluster))
      yield* record(0)

      for (const id of loses) yield* Effect.andThen(cluster.node(id).isolate, cluster.node(id).kill)
      yield* Fiber.interruptAll(clients)
      yield* cluster.heal
      return { acknowledged, longest, found: yield* cluster.leader.run(total) }
    }), { nodes, members, config })
}

const { sleep } = Effect
const cutOff = (id: string) => (cluster: Cluster) => [cluster.network.cut("n1", id), sleep(200)]
const transfer = (cluster: Cluster) => cluster.leader.run(Raft.Raft.use((raft) => raft.transfer("n2")))

const losses: Readonly<Record<string, Case>> = {
  "the follower misses packets beside a witness": { ...pair, during: cutOff("n2"), loses: ["n1"] },
  "the follower misses packets beside a voter with priority 0": {
    nodes: 3,
    members: { n1: first, n3: { priority: 0 } },
    during: cutOff("n2"),
    loses: ["n1"]
  },
  "the follower is slower than the witness": { ...pair, slow: "n2", during: () => [sleep(700)], loses: ["n1"] },
  "the slower follower has restarted": {
    ...pair,
    slow: "n2",
    during: (cluster) => [cluster.node("n2").kill, sleep(100), cluster.start("n2"), sleep(400)],
    loses: ["n1"]
  },
  "the slower follower has just transferred leadership": {
    ...pair,
    slow: "n1",
    during: (cluster) => [transfer(cluster), cluster.network.cut("n2", "n1"), sleep(100)],
    loses: ["n2"]
  },
  "five voters with two witnesses lose two": {
    nodes: 5,
    members: { n1: first, n4: witness, n5: witness },
    slow: "n3",
    during: () => [sleep(200)],
    loses: ["n1", "n2"]
  },
  "five voters with a witness and priority 0 lose two": {
    nodes: 5,
    members: { n1: first, n4: witness, n5: { priority: 0 } },
    during: cutOff("n3"),
    loses: ["n1", "n2"]
  },
  "five voters lose a second leader right after the first": {
    nodes: 5,
    members: { n1: first, n2: { priority: 2 }, n4: witness, n5: witness },
    during: (cluster) => [cluster.network.cut("n2", "n3"), cluster.node("n1").kill, sleep(300)],
    loses: ["n2"]
  }
}

describe("the survivors of a leader have every acknowledged command", () => {
  for (const [name, each] of Object.entries(losses)) {
    it.effect(`if ${name}`, () =>
      Effect.map(run(each), ({ acknowledged, found = 0 }) => {
        assert.isAbove(acknowledged, 1)
        assert.isAtLeast(found, acknowledged)
      }))
  }
})

const pauses = [
  ["the follower is killed", (cluster: Cluster) => cluster.node("n2").kill, 50],
  ["the follower stops", (cluster: Cluster) => cluster.node("n2").stop, 50],
  ["the follower's machine dies", (cluster: Cluster) => cluster.node("n2").isolate, config.electionTimeout + 20],
  ["the leader is killed", (cluster: Cluster) => cluster.node("n1").kill, 150],
  ["the leader stops", (cluster: Cluster) => cluster.node("n1").stop, 150]
] as const

describe("writes beside a witness", () => {
  for (const [name, fault, limit] of pauses) {
    it.effect(`pause for less than ${limit} ms if ${name}`, () =>
      Effect.map(
        run({ ...pair, during: (cluster) => [fault(cluster), sleep(limit + 50)] }),
        ({ longest }) => assert.isBelow(longest, limit)
      ))
  }
})

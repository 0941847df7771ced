/**
 * Simulates membership changes on five nodes, deterministically from one seed. Members are added, promoted, demoted and
 * removed, leadership is transferred, and nodes are killed.
 *
 * The operator sends each request to the leader and does not retry. Many requests are rejected, and some never get a
 * response.
 */
import { Effect, Random } from "effect"
import type { Membership } from "effect-raft/engine"
import * as SimulatedCluster from "./SimulatedCluster.ts"

type Cluster = SimulatedCluster.Cluster

const all = [...SimulatedCluster.ids, "n4", "n5"]
const member = (id: string) => ({ id, address: id })

/** Picks one element at random. */
const oneOf = <A>(first: A, ...others: ReadonlyArray<A>) =>
  Effect.map(Random.nextIntBetween(0, others.length), (index) => [first, ...others][index] ?? first)

const anyNode = oneOf("n1", "n2", "n3", "n4", "n5")

/** Three voters, sometimes with a learner. */
const replacement = Effect.gen(function*() {
  const shuffled = yield* Random.shuffle(all)
  const voters = shuffled.slice(0, 3)
  const members = shuffled.slice(0, yield* oneOf(3, 4)).map(member)
  return { _tag: "Replace", members, voters } as const
})

const anyChange = Effect.gen(function*() {
  const id = yield* anyNode
  return yield* oneOf<Membership.Change>(
    { _tag: "AddVoter", member: member(id) },
    { _tag: "AddVoter", member: member(id) },
    { _tag: "AddLearner", member: member(id) },
    { _tag: "Promote", id },
    { _tag: "Demote", id },
    { _tag: "Remove", id },
    yield* replacement
  )
})

/** Sends a random request to the leader and ignores failures. Records successes in `done`. */
const operate = Effect.fnUntraced(function*(cluster: Cluster, done: Array<string>) {
  const leader = yield* cluster.leader
  const change = yield* anyChange
  const to = yield* anyNode
  const request = yield* oneOf<readonly [string, Effect.Effect<unknown, unknown>]>(
    [change._tag, leader.raft.changeMembership(change)],
    [change._tag, leader.raft.changeMembership(change)],
    ["Transfer", leader.raft.transfer(to)]
  )
  const outcome = yield* Effect.option(Effect.timeout(request[1], 2500))
  if (outcome._tag === "Some") done.push(request[0])
})

/** Makes a membership change, and sometimes kills a node during it. */
const injectFault = Effect.fnUntraced(function*(cluster: Cluster, done: Array<string>) {
  if ((yield* Random.nextIntBetween(0, 2)) > 0) return yield* operate(cluster, done)
  const victim = yield* oneOf((yield* cluster.leader).id, yield* anyNode)
  const operator = yield* Effect.forkChild(operate(cluster, done))
  yield* Effect.sleep(yield* Random.nextIntBetween(0, 100))
  yield* cluster.arena.kill(victim)
  yield* Effect.sleep(yield* Random.nextIntBetween(0, 1500))
  yield* cluster.arena.start(victim)
  operator.interruptUnsafe()
})

/** Attempts twenty membership changes. Also returns the ones that succeeded. */
export const scenario = Effect.gen(function*() {
  const cluster = yield* SimulatedCluster.make(["n4", "n5"])
  const done: Array<string> = []
  const faults = Effect.gen(function*() {
    for (let round = 0; round < 20; round++) {
      yield* SimulatedCluster.progress(cluster, 2)
      yield* injectFault(cluster, done)
    }
  })
  return { ...yield* SimulatedCluster.run(cluster, faults), done }
})

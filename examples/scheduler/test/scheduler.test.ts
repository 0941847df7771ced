import { TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"
import { Leases, Replicated } from "effect-raft"
import * as AgentLoop from "../src/AgentLoop.ts"
import { Scheduler } from "../src/Scheduler.ts"
import * as SchedulerNode from "../src/SchedulerNode.ts"

type Cluster = Pick<TestCluster.ScenarioCluster<Scheduler>, "client">

/** Runs an effect in a remote client that has a certificate for `caller`. */
const as = <A, E>(cluster: Cluster, caller: string | undefined, effect: Effect.Effect<A, E, Scheduler>) =>
  Effect.provide(effect, cluster.client([Scheduler], { caller }))

const submit = (work: string) => Scheduler.use((scheduler) => scheduler.Submit({ work }))
const join = (agent: string) => Scheduler.use((scheduler) => scheduler.Join({ agent }))
const isFinished = (id: number) => Scheduler.use((scheduler) => scheduler.IsFinished({ id }))
const finish = ({ key: agent, token }: Leases.Lease, id: number) =>
  Scheduler.use((scheduler) => scheduler.Finish({ agent, token, id }))

/** Starts an agent whose tasks take 30 seconds. It adds each task that it starts to `runs`. */
const startAgent = (cluster: Cluster, agent: string, runs: Array<string>) => {
  const execute: AgentLoop.Execute = ({ work }) =>
    Effect.andThen(Effect.sync(() => runs.push(`${agent} ${work}`)), Effect.sleep("30 seconds"))
  return Effect.tap(Effect.forkChild(as(cluster, agent, AgentLoop.run(agent, execute))), Effect.sleep("1 second"))
}

it.effect("moves the task of a silent agent, and fences that agent", () =>
  TestCluster.scenario(SchedulerNode.layer, (cluster) =>
    Effect.gen(function*() {
      const runs: Array<string> = []
      const lease = yield* as(cluster, "ann", join("ann"))
      const id = yield* as(cluster, "submitter", submit("build"))
      yield* startAgent(cluster, "bob", runs)
      yield* Effect.sleep("8 seconds")
      assert.deepStrictEqual(runs, [])
      yield* Effect.sleep("4 seconds")
      assert.deepStrictEqual(runs, ["bob build"])

      yield* as(cluster, "ann", join("ann"))
      assert.strictEqual((yield* Effect.flip(as(cluster, "ann", finish(lease, id))))._tag, "Fenced")
      yield* Effect.sleep("30 seconds")
      assert.isTrue(yield* as(cluster, "submitter", isFinished(id)))
    })))

it.effect("keeps the tasks of a live agent through a failover, and moves them when it leaves", () =>
  TestCluster.scenario(SchedulerNode.layer, (cluster) =>
    Effect.gen(function*() {
      const runs: Array<string> = []
      const ann = yield* startAgent(cluster, "ann", runs)
      yield* as(cluster, "submitter", submit("build"))
      yield* startAgent(cluster, "bob", runs)
      yield* cluster.leader.kill
      yield* Effect.sleep("20 seconds")
      assert.deepStrictEqual(runs, ["ann build"])

      yield* Fiber.interrupt(ann)
      yield* Effect.sleep("1 second")
      assert.deepStrictEqual(runs, ["ann build", "bob build"])
    }), { config: { electionTimeout: "1 second", heartbeatInterval: "400 millis" } }))

it.effect("queues the tasks that exceed the slots, and finishes them after an outage", () =>
  TestCluster.scenario(SchedulerNode.layer, (cluster) =>
    Effect.gen(function*() {
      const runs: Array<string> = []
      const ids = yield* as(cluster, "submitter", Effect.forEach(["a", "b", "c", "d", "e"], submit))
      yield* startAgent(cluster, "ann", runs)
      assert.deepStrictEqual(runs, ["ann a", "ann b", "ann c", "ann d"])

      const nodes = ["n1", "n2", "n3"]
      for (const id of nodes) yield* cluster.node(id).kill
      yield* Effect.sleep("20 seconds")
      for (const id of nodes) yield* cluster.start(id)
      yield* Effect.sleep("80 seconds")
      assert.notInclude(yield* as(cluster, "submitter", Effect.forEach(ids, isFinished)), false)
    })))

it.effect("lets an agent act only as itself", () =>
  TestCluster.scenario(SchedulerNode.layer, (cluster) =>
    Effect.gen(function*() {
      const lease = yield* as(cluster, "ann", join("ann"))
      const id = yield* as(cluster, "submitter", submit("build"))
      const requests: ReadonlyArray<Effect.Effect<unknown, unknown, Scheduler>> = [
        join("ann"),
        finish(lease, id),
        Scheduler.use((scheduler) => scheduler.Leave({ agent: "ann", token: lease.token })),
        Stream.runHead(Replicated.watch(Scheduler, "Assignments", { agent: "ann" })),
        Leases.hold(Scheduler, "alive", lease, Effect.void),
        submit("spam")
      ]
      for (const caller of ["bob", undefined]) {
        for (const request of requests) {
          assert.include(String(yield* Effect.exit(as(cluster, caller, request))), "may not use example/Scheduler.")
        }
      }
      yield* as(cluster, "bob", Effect.flatMap(join("bob"), (own) => finish(own, id)))
      assert.isFalse(yield* as(cluster, "submitter", isFinished(id)))
      yield* as(cluster, "ann", Leases.hold(Scheduler, "alive", lease, finish(lease, id)))
      assert.isTrue(yield* as(cluster, "submitter", isFinished(id)))
    })))

/** Automatic membership with silent members, wrong or changed lists, and an operator's changes. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { sleep } from "./Cluster.ts"
import { scenario } from "./scenario.ts"
import { list, names, peer } from "./StatefulSet.ts"

scenario("keeps two of five voters that are silent for long", function*(cluster) {
  yield* cluster.begin(5)
  yield* cluster.network.partition(["p3", "p4"])
  yield* cluster.stays("p0 p1 p2 p3 p4", 60)
  yield* cluster.network.partition([])
  yield* cluster.settle()
})

scenario("takes back a new pod that was cut off before any old pod listed it", function*(cluster) {
  yield* cluster.begin(3)
  cluster.unschedulable.add("p4")
  cluster.apply(5)
  yield* cluster.stays("p0 p1 p2 p3?")
  yield* cluster.network.partition(["p3"])
  yield* cluster.stays("p0 p1 p2", 5)
  yield* cluster.network.partition([])
  cluster.unschedulable.clear()
  yield* cluster.settle()
})

scenario("keeps an unlisted learner through a short silence", function*(cluster) {
  yield* cluster.begin(1)
  cluster.apply(2)
  yield* cluster.settle()
  cluster.apply(2, list(1))
  yield* cluster.settle("p0 p1?")
  yield* cluster.network.partition(["p1"])
  yield* cluster.stays("p0 p1?", 5)
})

scenario("keeps the voters when a name has a typo", function*(cluster) {
  yield* cluster.begin(3)
  cluster.apply(3, list(3).with(1, { id: "pl", address: "p1.a:1" }))
  yield* cluster.settle()
  yield* cluster.stays("p0 p1 p2")
  assert.strictEqual(cluster.minVoters, 3)
})

scenario("keeps the stored address when the listed one has a typo", function*(cluster) {
  yield* cluster.begin(3)
  cluster.apply(3, list(3).with(1, peer("p1", "typo")))
  yield* sleep(30)
  yield* cluster.settle()
})

scenario("keeps the voters when one node lists only itself", function*(cluster) {
  yield* cluster.begin(3)
  // The controller would undo the edit of a single pod, so all pods share the edited template.
  cluster.apply(3, [peer("p2")])
  for (const pod of cluster.pods.values()) pod.template = cluster.template
  yield* cluster.kill("p2")
  yield* cluster.stays("p0 p1 p2")
  yield* cluster.network.partition(["p1"])
  yield* cluster.stays("p0 p1 p2")
})

scenario("names the remedy on an unlisted pod that is no member", function*(cluster) {
  yield* cluster.begin(3)
  cluster.apply(4, list(3))
  yield* cluster.stays("p0 p1 p2")
  assert.match(cluster.logOf("p3"), /RAFT_PEERS does not list p3.*add/i)
  cluster.apply(4)
  yield* cluster.settle()
})

scenario("stores addresses that change in a rollout", function*(cluster) {
  yield* cluster.begin(3)
  cluster.apply(3, list(3, "b"), "b")
  yield* cluster.settle()
})

scenario("stores addresses that all change at once", function*(cluster) {
  yield* cluster.begin(3)
  cluster.apply(3, list(3, "b"), "b")
  for (const name of names(3)) yield* cluster.delete(name)
  yield* cluster.settle()
})

scenario("follows a machine that gets another name", function*(cluster) {
  yield* cluster.begin(3)
  const peers = [...list(2), peer("q")]
  cluster.replicas = 2
  cluster.create("q", { peers, domain: "a" })
  yield* cluster.stays("p0 p1 p2? q")
  cluster.apply(2, peers)
  yield* cluster.settle("p0 p1 q")
})

scenario("leaves out a member that an operator has removed, until it restarts", function*(cluster) {
  yield* cluster.begin(3)
  yield* sleep(6)
  const { pod, raft } = cluster.leader ?? assert.fail("no leader")
  const [removed, kept] = pod === "p2" ? ["p1", "p2"] as const : ["p2", "p1"] as const
  yield* Effect.orDie(raft.remove(cluster.idOf(removed)))
  yield* cluster.stays(`p0 ${kept}`)
  yield* cluster.kill(removed)
  yield* cluster.settle()
})

scenario("keeps an operator's witness and learner", function*(cluster) {
  yield* cluster.begin(2)
  for (const name of ["w", "x"]) cluster.create(name, { peers: [], domain: "a" })
  yield* sleep(3)
  const { raft } = cluster.leader ?? assert.fail("no leader")
  yield* Effect.orDie(raft.addVoter({ ...peer("w"), isWitness: true }))
  yield* sleep(1)
  yield* Effect.orDie(raft.addLearner(peer("x")))
  yield* cluster.swapVolume("p1")
  yield* cluster.settle("p0 p1 w x?")
  cluster.apply(4)
  yield* cluster.settle("p0 p1 p2 p3 w x?")
  yield* cluster.network.partition(["w", "x"])
  yield* cluster.stays("p0 p1 p2 p3 w x?")
})

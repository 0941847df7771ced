import { TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Schema, Stream } from "effect"
import { Raft, Replicated } from "effect-raft"

const definition = { state: Schema.Int, commands: { Add: Replicated.command({ success: Schema.Int }) }, queries: {} }
const handlers = { Add: (total: number) => [total + 1, total + 1] as const }

class Quiet extends Replicated.Service<Quiet>()("test/Quiet", definition) {}
class Noisy extends Replicated.Service<Noisy>()("test/Noisy", definition) {}

const addQuiet = Quiet.use((quiet) => quiet.Add())

it.effect("a quiet service's stream misses nothing while its member catches up with a busy service", () =>
  TestCluster.scenario(
    (node: Raft.Options) => Replicated.node([Quiet.toLayer(0, handlers), Noisy.toLayer(0, handlers)], node),
    Effect.fnUntraced(function*(cluster) {
      yield* cluster.network.change({ delay: [1, 2] })
      yield* Effect.andThen(cluster.leader.run(addQuiet), Effect.sleep(200))
      const { id } = yield* cluster.leader.run(Raft.Raft.use((raft) => raft.status))
      const leader = cluster.node(id)
      const follower = cluster.node(id === "n3" ? "n2" : "n3")
      yield* Effect.andThen(follower.isolate, leader.run(addQuiet))
      const [, second] = yield* leader.run(Stream.runCollect(Stream.take(Replicated.changes(Quiet), 2)))
      const seen: Array<string> = []
      const resumed = Replicated.changes(Quiet, { after: second!.at })
      yield* Effect.forkChild(
        follower.run(Stream.runForEach(resumed, ({ _tag }) => Effect.sync(() => seen.push(_tag))))
      )
      // More changes than a member retains.
      yield* leader.run(
        Effect.replicateEffect(Noisy.use((noisy) => noisy.Add()), 5400, { concurrency: 200, discard: true })
      )
      yield* Effect.all([cluster.heal, Effect.sleep(4000), cluster.leader.run(addQuiet), Effect.sleep(300)])
      assert.deepStrictEqual(seen, ["Applied"])
    }),
    { config: { electionTimeout: 500, heartbeatInterval: 75 } }
  ))

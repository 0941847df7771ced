/** Rolls out lists of services. The counters have the same schemas, so each could load the data of another. */
import { Context, Effect, Schema } from "effect"
import type * as RaftConfig from "effect-raft/RaftConfig"
import * as Replicated from "effect-raft/Replicated"
import { TestClock } from "effect/testing"
import * as FakePart from "../../parts/FakePart.ts"
import * as MixedCluster from "../../parts/MixedCluster.ts"

const { run } = MixedCluster

const definition = {
  state: Schema.Struct({ total: Schema.Int }),
  commands: { Add: Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int }) },
  queries: { Total: Replicated.query({ success: Schema.Int }) }
}

export const serviceOf = (name: string) => Replicated.Service<never>()(`app/${name}`, definition)

/** `-A` retires the counter `A`. Like SQL, `#words` is a part without a prefix. */
const layerOf = (word: string, disk: FakePart.FakeDisk): Replicated.NodeLayer<never> => {
  if (word.endsWith("words")) return FakePart.make(FakePart.Words, disk, { isUnprefixed: word === "#words" })
  if (word.startsWith("-")) return Replicated.retired(`app/${word.slice(1)}`)
  return serviceOf(word).toLayer(
    { total: 0 },
    { Add: ({ total }, { amount }) => [{ total: total + amount }, total + amount], Total: ({ total }) => total },
    { due: () => Infinity, onDue: (state) => state }
  )
}

export const nodeOf = (list: string): MixedCluster.NodeOf => (disk, options) =>
  Replicated.node(list.split(" ").map((word) => layerOf(word, disk)), options)

export const make = Effect.fnUntraced(function*(list: string, size = 3, config: Partial<RaftConfig.Options> = {}) {
  const ids = ["n1", "n2", "n3"].slice(0, size)
  const cluster = yield* MixedCluster.make({ ids, node: nodeOf(list), config })
  const pause = TestClock.adjust("2 seconds")
  yield* pause
  const restart = (id: string, next: string) => cluster.restart(id, nodeOf(next))
  const counter = (id: string, name: string) => Context.getUnsafe(cluster.get(id).services, serviceOf(name))
  return {
    ...cluster,
    ids,
    pause,
    restart,
    counter,
    deploy: (next: string) => Effect.forEach(ids, (id) => Effect.andThen(restart(id, next), pause)),
    /** Sends a command, and returns how many the service has had. */
    use: (id: string, name: string): Effect.Effect<unknown, unknown> =>
      name.endsWith("words")
        ? run(cluster.get(id).words.propose(name))
        : run(counter(id, name).Add({ amount: 1 })),
    snapshot: Effect.andThen(pause, Effect.forEach(ids, (id) => run(cluster.get(id).raft.snapshot))),
    reasonsOf: (id: string) =>
      Effect.map(Effect.andThen(pause, cluster.get(id).raft.explain()), ({ reasons }) => reasons.join("\n"))
  }
})

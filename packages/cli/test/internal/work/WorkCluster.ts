/** Three members in memory, and `effect-raft` connected to them. `TestCluster` cannot wait for the CLI's imports. */
import { RunningClock } from "@effect-raft/testing"
import { Effect, Exit, Layer, Logger, Scope } from "effect"
import { MemoryNetwork, MemoryStorage, type Raft } from "effect-raft"
import type { Storage } from "effect-raft/Storage"
import { Transport } from "effect-raft/Transport"
import { runOver } from "../../SqlNodes.ts"

export type Node<S> = (options: Raft.Options) => Layer.Layer<S, unknown, Storage | Transport>

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: `${id}:1` }))

export const make = Effect.fnUntraced(function*<S>(node: Node<S>) {
  const transport = Layer.succeed(Transport, { join: (yield* MemoryNetwork.MemoryNetwork).join })
  const start = Effect.fnUntraced(function*(id: string) {
    const scope = yield* Scope.fork(yield* Effect.scope)
    const layer = Layer.provide(node({ id, bootstrap: { members } }), [MemoryStorage.layer, transport])
    return { services: yield* Layer.buildWithScope(Layer.fresh(layer), scope), stop: Scope.close(scope, Exit.void) }
  })
  const [n1, n2, n3] = yield* Effect.all([start("n1"), start("n2"), start("n3")], { concurrency: 3 })
  const cli = (command: string, ...args: ReadonlyArray<string>) =>
    runOver(transport, command, "--nodes", "n1=n1:1,n2=n2:1,n3=n3:1", ...args)
  return { n1, n2, n3, cli, transport }
})

export type Cli = Effect.Success<ReturnType<typeof make>>["cli"]

/** Runs a test in real time, which a command needs if it writes a file between requests. */
export const runLive = <A, E>(test: Effect.Effect<A, E, MemoryNetwork.MemoryNetwork | Scope.Scope>) =>
  Effect.provide(Effect.scoped(test), [MemoryNetwork.layer(), Logger.layer([])])

/** Runs a test in virtual time. */
export const run: typeof runLive = (test) => Effect.provide(runLive(test), RunningClock.layer)

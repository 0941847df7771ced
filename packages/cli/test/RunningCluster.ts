/** An in-memory cluster in virtual time, with `effect-raft` connected to it. */
import { Program } from "@effect-raft/cli"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { ConfigProvider, Effect, Layer, Option, References } from "effect"
import { Transport } from "effect-raft/Transport"
import * as Stdio from "effect/Stdio"
import { TestConsole, TestTerminal } from "effect/testing"
import * as TestNodes from "../../../test/fixtures/TestNodes.ts"
import * as Connect from "../src/internal/connection/connect.ts"

/** Makes elections deterministic, and disables logging so that only command output is captured. */
export const seeded = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.provideService(TestNodes.seeded(effect), References.MinimumLogLevel, "None")

export interface Options extends TestNodes.Options {
  /** The nodes listed in `RAFT_members`. Default: all initial members. */
  readonly seeds?: ReadonlyArray<string>
  /** The CLI's environment variables, instead of `RAFT_members`. */
  readonly environment?: Record<string, string>
}

export const make = Effect.fnUntraced(function*(options: Options = {}) {
  const nodes = yield* TestNodes.make(options)
  yield* nodes.awaitLeader
  const seeds = options.seeds ?? options.ids ?? ["n1", "n2", "n3"]
  const environment = ConfigProvider.fromEnvRecord(
    options.environment ?? { RAFT_members: seeds.map((id) => `${id}=${id}:1`).join() }
  )

  const provided = <A, E, R>(effect: Effect.Effect<A, E, R>, stdio: Partial<Stdio.Stdio>) =>
    effect.pipe(
      Effect.provide(Layer.mergeAll(
        NodeServices.layer,
        Layer.merge(TestTerminal.layer(), Stdio.layerTest(stdio)),
        ConfigProvider.layer(environment)
      )),
      Effect.provideService(Connect.Network, Layer.succeed(Transport, Transport.of({ join: nodes.network.join })))
    )

  /** Runs a command. If `typed` is given, stdin is a terminal with that input. */
  const run = Effect.fnUntraced(function*(args: ReadonlyArray<string>, typed?: string) {
    const [out, err] = [yield* TestConsole.logLines, yield* TestConsole.errorLines]
    const running = Effect.gen(function*() {
      if (typed !== undefined) yield* TestTerminal.inputText(`${typed}\n`)
      return yield* Program.run(args)
    })
    const code = yield* yield* TestNodes.result(
      provided(running, { stdinIsTerminal: Effect.succeed(typed !== undefined) })
    )
    const since = (now: ReadonlyArray<unknown>, before: ReadonlyArray<unknown>) => now.slice(before.length).join("\n")
    return {
      code,
      out: since(yield* TestConsole.logLines, out),
      err: since(yield* TestConsole.errorLines, err)
    }
  })

  /** Forks a long-running command. */
  const fork = (args: ReadonlyArray<string>, stdio: Partial<Stdio.Stdio> = {}) =>
    Effect.forkScoped(provided(Program.run(args), stdio), { startImmediately: true })

  /** Runs `use` with a connection to the cluster, as a command would. */
  const within = <A, E, R>(use: (cluster: Connect.Cluster) => Effect.Effect<A, E, R>) =>
    provided(Connect.using({ nodes: Option.none(), cluster: Option.none(), settings: Option.none() }, use), {})

  return { ...nodes, within, effectRaft: (...args: ReadonlyArray<string>) => run(args), type: run, fork }
})

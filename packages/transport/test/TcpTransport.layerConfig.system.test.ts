/** Tests that layers which read the configuration read it again for each node in a process. */
import { TcpTransport } from "@effect-raft/transport"
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect, Exit, Layer } from "effect"
import { RaftConfig } from "effect-raft"

it.effect.each<[string, Layer.Layer<never, unknown>, string, string]>([
  ["TcpTransport.layerConfig", TcpTransport.layerConfig, "RAFT_TCP_listen", "127.0.0.1:7101"],
  ["TcpTransport.layerClientConfig", TcpTransport.layerClientConfig, "RAFT_TCP_listen", "127.0.0.1:7101"],
  ["RaftConfig.layerConfig", RaftConfig.layerConfig, "RAFT_electionTimeout", "2000"]
])("%s reads each provider", ([, layer, name, value]) =>
  Effect.gen(function*() {
    const reading = (setting: string) =>
      Layer.provide(layer, ConfigProvider.layer(ConfigProvider.fromEnvRecord({ [name]: setting })))
    const builds = (second: string) =>
      Effect.map(Effect.exit(Layer.build(Layer.provide(reading(second), reading(value)))), Exit.isSuccess)
    assert.deepStrictEqual([yield* builds(value), yield* builds("not valid")], [true, false])
  }))

/** Tests that the TCP options accept durations and upper-case environment names. */
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect, Layer, Redacted } from "effect"
import * as EnvConfig from "../../src/internal/envConfig.ts"
import * as TcpOptions from "../../src/TcpOptions.ts"
import * as TcpTransport from "../../src/TcpTransport.ts"

const withEnvironment = (env: Record<string, string>) =>
  Effect.provideService(ConfigProvider.ConfigProvider, ConfigProvider.fromEnvRecord(env))

it.effect("accepts durations for timeouts and backoff", () =>
  Effect.gen(function*() {
    const options = yield* TcpOptions.make({ idleTimeout: "1 minute", backoffMin: 20, backoffMax: "2 seconds" })
    assert.deepInclude(options, { idleTimeout: 60_000, backoffMin: 20, backoffMax: 2000, handshakeTimeout: 2000 })
  }))

it.effect("validates the durations of a client transport", () =>
  Effect.gen(function*() {
    const error = yield* Effect.flip(
      Layer.build(TcpTransport.layerClient({ backoffMin: "3 seconds", backoffMax: "2 seconds" }))
    )
    assert.strictEqual(error.message, "backoffMax is 2000, but must be at least backoffMin (3000)")
  }))

it.effect("reads upper-case environment names", () =>
  Effect.gen(function*() {
    const options = yield* EnvConfig.read().pipe(withEnvironment({
      RAFT_TCP_LISTEN: "127.0.0.1:7999",
      RAFT_TCP_CLIENT_SECRET: "sixteen bytes or more",
      RAFT_TCP_IDLE_TIMEOUT: "7 s",
      RAFT_TCP_TLS_KEY: "node.key",
      RAFT_TCP_TLS_IS_MUTUAL: "no"
    }))
    assert.deepInclude(options, { listen: "127.0.0.1:7999", idleTimeout: 7000 })
    assert.deepInclude(options.tls, { key: "node.key", isMutual: false })
    assert.strictEqual(options.clientSecret && Redacted.value(options.clientSecret), "sixteen bytes or more")
  }))

it.effect("names an invalid option as the environment spells it", () =>
  Effect.gen(function*() {
    const error = yield* Layer.build(TcpTransport.layerConfig).pipe(
      withEnvironment({ RAFT_TCP_SECRET: "short" }),
      Effect.flip
    )
    assert.match(error.message, /^RAFT_TCP_SECRET is 5 bytes long/)
  }))

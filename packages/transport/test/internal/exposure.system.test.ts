/** Tests that no port is open by accident. */
import type * as TcpOptions from "@effect-raft/transport/TcpOptions"
import * as TcpTransport from "@effect-raft/transport/TcpTransport"
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect, Redacted, Runtime } from "effect"
import { Authority } from "../Certificates.ts"
import { quiet, startNodeM } from "../loneNode.ts"

const text = "sixteen bytes or more"
const secret = Redacted.make(text)
const another = Redacted.make("sixteen other bytes")
const listen = "0.0.0.0:0"
const lone = "only secret is its client secret"

const authority = new Authority("test")
const { certificate, key } = authority.issue({ name: "m" })
const tls = { certificate: String(certificate), key: Redacted.make(key), ca: String(authority.certificate) }

const withEnvironment = (env: Record<string, string>) =>
  Effect.provideService(ConfigProvider.ConfigProvider, ConfigProvider.fromEnvRecord(env))

it.live.each<[TcpOptions.Input, Record<string, string>, string]>([
  [{ listen }, {}, "could act as a node"],
  [{ listen: "[::]:0" }, {}, "could act as a node"],
  [{ listen: "a.invalid:1" }, {}, "could act as a node"],
  [{ listen, clientSecret: secret }, {}, "could act as a node"],
  [{ clientSecret: secret }, {}, lone],
  [{ listen, clientSecret: secret, allowsInsecure: true }, {}, lone],
  [{ clientSecret: secret, tls: { ...tls, isMutual: false } }, {}, lone],
  [{ clientSecret: secret, secret: Redacted.make(`${text}\n`) }, {}, lone],
  [{ listen, secret, isSecretOptional: true }, {}, "could act as a node"],
  [{}, { RAFT_TCP_SECRET: text }, "RAFT_TCP_SECRET is set"],
  [{}, { RAFT_TCP_SECRET_FILE: "secret.txt" }, "RAFT_TCP_SECRET_FILE is set"]
])(
  "refuses to listen with unsafe options (%#)",
  ([options, env, cause]) =>
    Effect.map(Effect.flip(withEnvironment(env)(startNodeM(options))), (error) => {
      assert.include(error.message, cause)
      assert.strictEqual(Runtime.getErrorExitCode(error), 78)
    })
)

it.live.each<[TcpOptions.Input, boolean]>([
  [{ listen, secret }, false],
  [{ listen, allowsInsecure: true }, false],
  [{ secret, isSecretOptional: true }, false],
  [{ clientSecret: secret, tls }, false],
  [{ clientSecret: secret, secret: another, isSecretOptional: true }, false],
  [{ clientSecret: secret, secret, otherSecret: another }, false],
  [{ clientSecret: secret, secret }, true],
  [{ listen }, true]
])("joins beside a secret in the environment (%#)", ([options, isClient]) =>
  Effect.gen(function*() {
    const m = yield* withEnvironment({ RAFT_TCP_SECRET: text })(startNodeM(options, { isClient }))
    assert.isEmpty(yield* m.peers)
  }).pipe(quiet))

it.live.each([true, false])("prefers RAFT_ALLOWS_INSECURE=%s to the option", (is) =>
  Effect.map(
    withEnvironment({ RAFT_ALLOWS_INSECURE: String(is) })(TcpTransport.makeConfig(listen, !is)),
    ({ options }) => assert.strictEqual(options.allowsInsecure, is)
  ))

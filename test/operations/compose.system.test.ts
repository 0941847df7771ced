/** Tests the Compose file of `examples/jobs` with `docker-compose config`, which needs no Docker engine. */
import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Effect, Result, Schema } from "effect"
import * as Yaml from "effect/encoding/Yaml"
import { spawnSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { fileURLToPath } from "node:url"
import { parseEnv } from "node:util"
import * as Shorthand from "../../packages/node/src/internal/shorthand.ts"

const pathOf = (file: string) => fileURLToPath(new URL(`../../examples/jobs/${file}`, import.meta.url))

const config = (secret: string) =>
  spawnSync("docker-compose", ["--file", pathOf("compose.yaml"), "config"], {
    encoding: "utf8",
    env: { ...process.env, RAFT_TCP_SECRET: secret }
  })

const Service = Schema.Struct({
  environment: Schema.Record(Schema.String, Schema.String),
  // Compose 1 prints the short syntax, and later versions the long one.
  volumes: Schema.Tuple([
    Schema.Union([Schema.String, Schema.Struct({ source: Schema.String, target: Schema.String })])
  ])
})
const decode = Schema.decodeUnknownSync(Schema.Struct({ services: Schema.Record(Schema.String, Service) }))

const [, variables = ""] = /^ENV (.*)$/m.exec(readFileSync(pathOf("Dockerfile"), "utf8")) ?? []
const image = parseEnv(variables.replaceAll(" ", "\n"))

describe.runIf(spawnSync("docker-compose", ["--version"]).status === 0)("the Compose file", () => {
  it.effect("gives each of three services its own volume, and settings that a node accepts", () =>
    Effect.gen(function*() {
      const { status, stderr, stdout } = config("0123456789abcdef")
      assert.strictEqual(status, 0, stderr)
      const services = Object.entries(decode(Result.getOrThrow(Yaml.parse(stdout))).services)
      assert.lengthOf(services, 3)
      for (const [name, { environment, volumes: [volume] }] of services) {
        const { autoMembership, node, peers } = yield* Effect.provide(
          Shorthand.read({ directory: "data" }),
          ConfigProvider.layer(ConfigProvider.fromEnvRecord({ ...image, ...environment }))
        )
        assert.isTrue(autoMembership)
        assert.strictEqual(node.id, name)
        assert.deepStrictEqual(peers, services.map(([id]) => ({ id, address: `${id}:7101` })))
        const [source, target] = typeof volume === "string" ? volume.split(":") : [volume.source, volume.target]
        assert.deepStrictEqual([source, target], [name, image["JOBS_DATA"]])
      }
    }))

  it("is rejected without a secret", () => {
    const { status, stderr } = config("")
    assert.notStrictEqual(status, 0)
    assert.include(stderr, "set RAFT_TCP_SECRET in .env")
  })
})

import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Effect } from "effect"
import { parseEnv } from "node:util"
import * as EnvConfig from "../../../src/internal/hosting/envConfig.ts"
import { logged } from "../../clusters/TypedNodes.ts"

const providers = {
  "node --env-file": (text: string) =>
    ConfigProvider.fromEnv({
      env: Object.fromEntries(Object.entries(parseEnv(text)).map(([key, value = ""]) => [key, value]))
    }),
  "a .env provider": (text: string) => ConfigProvider.fromDotEnvContents(text)
}

describe.each(Object.entries(providers))("a member list read by %s", (_, providerOf) => {
  const from = (text: string) =>
    Effect.provideService(ConfigProvider.ConfigProvider, providerOf(`RAFT_id=n1\n${text}\n`))

  it.effect("is rejected by nodes and clients if it continues on a second line", () =>
    Effect.gen(function*() {
      for (const read of [Effect.asVoid(EnvConfig.read), Effect.asVoid(EnvConfig.readClient)]) {
        const { message } = yield* Effect.flip(read.pipe(from("RAFT_members=n1=a:7101,\n  n2=b:7101,n3=c:7101")))
        assert.match(message, /RAFT_MEMBERS continues on a second line.*n2/)
      }
    }))

  it.effect("is accepted with a warning if it only ends with a separator", () =>
    Effect.gen(function*() {
      const { layer, lines } = logged()
      const text = "RAFT_members=n1=a:7101,n2=b:7101,\nproxy=c:3128"
      const { bootstrap } = yield* EnvConfig.read.pipe(from(text), Effect.provide(layer))
      assert.strictEqual(bootstrap?.members.length, 2)
      assert.match(lines.join(), /RAFT_MEMBERS ends with a separator after n1, n2/)
    }))

  it.effect("is described by its addresses in that warning if it has no IDs", () =>
    Effect.gen(function*() {
      const { layer, lines } = logged()
      yield* EnvConfig.readClient.pipe(from("RAFT_MEMBERS=a:7101,b:7101,"), Effect.provide(layer))
      assert.include(lines.join(), "RAFT_MEMBERS ends with a separator after a:7101, b:7101.")
    }))
})

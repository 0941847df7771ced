import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Effect } from "effect"
import { parseEnv } from "node:util"
import * as EnvConfig from "../../../src/internal/hosting/envConfig.ts"

const providers = {
  "node --env-file": (text: string) => ConfigProvider.fromEnvRecord(parseEnv(text)),
  "a .env provider": (text: string) => ConfigProvider.fromDotEnvContents(text)
}

describe.each(Object.entries(providers))("a member list read by %s", (_, providerOf) => {
  const from = (text: string) =>
    Effect.provideService(ConfigProvider.ConfigProvider, providerOf(`RAFT_id=n1\n${text}\n`))

  it.effect.each(["n1=a:7101,\n  n2=b:7101,n3=c:7101", "n1=a:7101;n2=b:7101; ", "a:7101,b:7101,"])(
    "is rejected by nodes and clients if it ends with a separator: %j",
    (list) =>
      Effect.gen(function*() {
        for (const read of [Effect.asVoid(EnvConfig.read), Effect.asVoid(EnvConfig.readClient)]) {
          const { message } = yield* Effect.flip(read.pipe(from(`RAFT_MEMBERS=${list}`)))
          assert.match(message, /RAFT_MEMBERS.*ends with a separator.*put the whole list on one line/s)
        }
      })
  )

  it.effect("may have several lines inside quotes", () =>
    Effect.gen(function*() {
      const { members } = yield* EnvConfig.readClient.pipe(from(`RAFT_MEMBERS="n1=a:7101,\nn2=b:7101"`))
      assert.deepStrictEqual(members.map(({ id }) => id), ["n1", "n2"])
    }))
})

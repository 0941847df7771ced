/** Rejects a `ConfigProvider` that reaches the node, but not the layer that reads its variables. */
import * as Environment from "effect-raft/Environment"
import { reject } from "effect-raft/integration/NodeSettings"
import * as Config from "effect/Config"
import * as ConfigProvider from "effect/ConfigProvider"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"

interface Reader {
  readonly layer: string
  readonly provider: ConfigProvider.ConfigProvider
  readonly prefix: ReadonlyArray<string>
  readonly names: ReadonlyArray<string>
}

const isEnvironment = (provider: ConfigProvider.ConfigProvider) =>
  provider === Context.get(Context.empty(), ConfigProvider.ConfigProvider)

/** A provider beside the reader in one `Layer.provide([...])` reaches only the node. */
export const check = Effect.fnUntraced(function*({ layer, names, prefix, provider }: Reader) {
  const ofNode = yield* ConfigProvider.ConfigProvider
  if (ofNode === provider || isEnvironment(ofNode)) return
  // A provider of the application, such as a secret store, may fail for every key that it does not have.
  if (yield* Effect.isFailure(Effect.all([ofNode.load([]), ofNode.load(prefix)]))) return
  yield* Environment.check(prefix, names, true)
  for (const name of names.map((name) => [...prefix, name].join("_"))) {
    const setting = Config.withDefault(Environment.setting(name, Environment.text), undefined)
    const given = yield* setting
    const read = yield* setting.parse(provider)
    // A reader that has a provider of its own may override the node's.
    if (given === undefined || given === read || (read !== undefined && !isEnvironment(provider))) continue
    return yield* reject(
      `the node's ConfigProvider has ${yield* Environment.displayName(name)}, but ${layer} has read another ` +
        `provider. Provide the ConfigProvider after ${layer}. If the variable is meant for another service, provide ` +
        "it only to that service"
    )
  }
})

/** `RaftNode.serve`, and the layers that share its `NodeSettings`. */
import * as OtherLogs from "@effect-raft/storage/shared/OtherLogs"
import { logInvalid, NodeSettings, reject, testOptionsOf } from "effect-raft/shared/NodeSettings"
import * as PackageCopies from "effect-raft/shared/PackageCopies"
import * as Volatility from "effect-raft/shared/Volatility"
import { Storage } from "effect-raft/Storage"
import { Transport } from "effect-raft/Transport"
import * as ConfigProvider from "effect/ConfigProvider"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { Host } from "./hosts.ts"
import * as Network from "./network.ts"
import * as ProductionNode from "./productionNode.ts"
import * as Settings from "./settings.ts"
import * as Startup from "./startup.ts"

/**
 * The private part of production settings. The storage and the transport are built before the node, and the application
 * may wrap them, so they record here which settings they have used.
 */
interface Production {
  readonly settings: Settings.Given
  readonly provider: ConfigProvider.ConfigProvider
  hasReadDirectory: boolean
  /** Where other nodes reach the transport of `layerTcp`. */
  tcpAddress: string | undefined
}

const production = PackageCopies.attachment<Production>("ProductionSettings")

export const readSettings = Effect.fnUntraced(function*(options: Settings.Options) {
  const [settings, provider] = [yield* Settings.read(options), yield* ConfigProvider.ConfigProvider]
  const own: Production = { settings, provider, hasReadDirectory: false, tcpAddress: undefined }
  const directory = Effect.sync(() => {
    own.hasReadDirectory = true
    return settings.directory
  })
  return production.attach(NodeSettings.of({ directory }), own)
}, Effect.tapError(logInvalid))

const productionOf = (settings: NodeSettings["Service"], user: string) => {
  const found = production.find(settings)
  return found === undefined
    ? reject(`${user} needs the NodeSettings of RaftNode.layerSettings`)
    : Effect.succeed(found)
}

/**
 * Memoizes a layer for each `NodeSettings`. Effect would build it once, so a test that provides one layer with the
 * settings of three nodes would get the first node three times.
 */
export const perNode = <A, E, R>(
  make: (settings: NodeSettings["Service"]) => Layer.Layer<A, E, R>
): Layer.Layer<A, E, R | NodeSettings> => {
  const layers = new WeakMap<NodeSettings["Service"], Layer.Layer<A, E, R>>()
  return Layer.fromBuild((memoMap, scope) =>
    NodeSettings.use((settings) => {
      const layer = layers.get(settings) ?? make(settings)
      layers.set(settings, layer)
      return Layer.buildWithMemoMap(layer, memoMap, scope)
    })
  )
}

export const makeTcp = Effect.fnUntraced(function*(settings: NodeSettings["Service"], options: Network.Listening) {
  const own = yield* productionOf(settings, "RaftNode.layerTcp")
  const { network } = own.settings
  const { address, transport } = yield* Network.overTcp({
    ...network,
    listen: options.listen ?? network.listen,
    allowsInsecure: network.allowsInsecure ?? options.allowsInsecure
  })
  own.tcpAddress = address
  return transport
}, Effect.tapError(logInvalid))

/**
 * Suppose that `RAFT_DIRECTORY` names a persistent volume, and the storage has a fixed path inside the container. The
 * node would run, and lose its log with the container.
 */
const rejectUnmovedLog = ({ hasReadDirectory, settings }: Production, storage: Storage["Service"]) => {
  if (!settings.isMoved || Volatility.isVolatile(storage)) return Effect.void
  return (OtherLogs.isInside(storage, settings.directory) ?? hasReadDirectory) ? Effect.void : reject(
    `RAFT_DIRECTORY is ${settings.directory}, but the provided Storage keeps its log elsewhere: remove the variable, ` +
      "or build the storage's path from RaftNode.directory"
  )
}

/** A provider beside `layerSettings` in one `Layer.provide([...])` reaches only the node. */
const warnAboutProvider = Effect.fnUntraced(function*(own: Production) {
  const provider = yield* ConfigProvider.ConfigProvider
  if (provider === own.provider || provider === ConfigProvider.ConfigProvider.defaultValue()) return
  if ((yield* Effect.orElseSucceed(provider.load(["RAFT"]), () => undefined)) === undefined) return
  yield* Effect.logWarning(
    "RaftNode.layerSettings was built with another ConfigProvider than the node, whose RAFT_* variables it has " +
      "therefore not read. Provide the ConfigProvider after RaftNode.layerSettings"
  )
})

const complete = Effect.fnUntraced(function*(settings: NodeSettings["Service"], storage: Storage["Service"]) {
  const own = yield* productionOf(settings, "a production node")
  yield* warnAboutProvider(own)
  yield* rejectUnmovedLog(own, storage)
  return yield* Effect.gen(function*() {
    const address = own.tcpAddress ?? (yield* Network.withoutTcp(own.settings.network))
    return yield* Settings.complete(own.settings, address)
  }).pipe(Effect.provideService(ConfigProvider.ConfigProvider, own.provider))
}, Effect.tapError(logInvalid))

export const serve = <A, E, R, HostR>(makeHost: Effect.Effect<Host<A, E, R>, never, HostR>) =>
  perNode((settings) =>
    Layer.unwrap(Effect.gen(function*() {
      const [host, storage, transport] = [yield* makeHost, yield* Storage, Context.make(Transport, yield* Transport)]
      const inTest = testOptionsOf(settings)
      return inTest === undefined
        ? ProductionNode.layer(host, yield* complete(settings, storage), storage, transport)
        : Startup.layer(host, { node: inTest, layers: Layer.succeedContext(Context.add(transport, Storage, storage)) })
    }))
  )

/** Pods with `RAFT_PEERS` whose addresses or volumes change, and their certificates. */
import { TcpTransport } from "@effect-raft/transport"
import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Effect, Layer } from "effect"
import { Locks, Operator, Replicated } from "effect-raft"
import { Authority } from "../../transport/test/Certificates.ts"
import * as TcpPods from "./fixtures/TcpPods.ts"

const auto = { RAFT_AUTO_MEMBERSHIP: "true" }

describe.concurrent("pods", () => {
  it.live("find each other after every address has changed", () =>
    Effect.gen(function*() {
      const { startAll } = yield* TcpPods.make
      const pods = yield* startAll()
      const tokens = yield* Effect.forEach(pods, (pod) => pod.write)
      const RAFT_PEERS = TcpPods.listOf(yield* TcpPods.newAddresses)
      yield* Effect.forEach(pods, (pod) => pod.stop)
      for (const pod of yield* startAll(() => ({ RAFT_PEERS }))) assert.isAbove(yield* pod.write, Math.max(...tokens))
    }))

  it.live("create a cluster after a reset, but only once the last volume is empty", () =>
    Effect.gen(function*() {
      const { start, startAll } = yield* TcpPods.make
      const pods = yield* startAll()
      yield* Effect.forEach(pods, (pod) => pod.write)
      yield* Effect.andThen(pods[0].loseVolume, pods[1].loseVolume)
      const [early, second] = [yield* start(0), yield* start(1)]
      yield* early.logs("started at")
      yield* Effect.andThen(early.stop, pods[2].stop)

      const first = yield* start(0)
      yield* first.logs("only once all peers respond")
      const survivor = yield* start(2)
      yield* first.logs("creates no cluster, because app-2")

      yield* Effect.all([first.stop, survivor.loseVolume, start(0), start(2)])
      yield* second.write
      assert.lengthOf((yield* second.status).members, 3)
    }))

  it.live("restart without a warning about bootstrap after a replacement", () =>
    Effect.gen(function*() {
      const { start, startAll } = yield* TcpPods.make
      const pods = yield* startAll()
      yield* Effect.forEach(pods, (pod) => pod.write)
      yield* pods[2].loseVolume
      yield* (yield* start(2, auto)).write
      yield* Effect.andThen(pods[0].write, pods[0].stop)
      const first = yield* start(0)
      yield* first.write
      assert.notMatch(first.lines.join("\n"), /bootstrap|delete its volume/)
    }))
})

describe.concurrent("a certificate that names the pod", () => {
  const authority = new Authority("test")
  const tls = (name: string) => {
    const { certificate, key } = authority.issue({
      name,
      alternatives: [name],
      ...name === "worker" && { usages: ["clientAuth"] }
    })
    return {
      RAFT_TCP_TLS_CERTIFICATE: certificate.toString("base64"),
      RAFT_TCP_TLS_KEY: key.toString("base64"),
      RAFT_TCP_TLS_CA: authority.certificate.toString("base64")
    }
  }
  const settingsOf = (at: number) => ({ ...auto, ...tls(`app-${at}`) })

  it.live("is refused without automatic membership", () =>
    Effect.gen(function*() {
      const [first] = yield* (yield* TcpPods.make).startAll((at) => tls(`app-${at}`))
      const refusal = Effect.as(first.logs("needs RAFT_AUTO_MEMBERSHIP"), "refused")
      assert.strictEqual(yield* Effect.raceFirst(refusal, Effect.as(first.status, "ready")), "refused")
    }))

  it.live("lets that pod replace its lost volume, but no other pod", () =>
    Effect.gen(function*() {
      const { start, startAll } = yield* TcpPods.make
      const pods = yield* startAll(settingsOf)
      yield* Effect.forEach(pods, (pod) => pod.write)
      const ids = Effect.map(pods[0].status, ({ members }) => members.map(({ id }) => id))
      const before = yield* ids
      yield* pods[2].loseVolume
      const mistaken = yield* start(2, settingsOf(1))
      yield* mistaken.logs("is for DNS:app-1")
      assert.sameMembers(yield* ids, before)
      yield* mistaken.stop
      const { id } = yield* (yield* start(2, settingsOf(2))).status
      yield* pods[0].write
      assert.sameMembers(yield* ids, [...before.filter((each) => !each.startsWith("app-2")), id])
    }))

  const clientOf = (env: Record<string, string>) =>
    Replicated.layerClientConfig((options) => Replicated.client([Locks.Locks], options)).pipe(
      Layer.provide(TcpTransport.layerClientConfig),
      Layer.provide(ConfigProvider.layer(ConfigProvider.fromEnvRecord({ ...tls("worker"), ...env })))
    )
  const write = Locks.withLock("report", Effect.succeed)

  it.live("serves a client that knows only its name or address, also after a lost volume", () =>
    Effect.gen(function*() {
      const { addresses, start, startAll } = yield* TcpPods.make
      const pods = yield* startAll(settingsOf)
      yield* Effect.forEach(pods, (pod) => pod.write)
      const clients = yield* Effect.forEach(
        [
          { RAFT_PEERS: TcpPods.listOf(addresses) },
          { RAFT_PEERS: `app-2=${addresses[2]}` },
          { RAFT_MEMBERS: `${addresses[2]}` }
        ],
        (env) => Layer.build(clientOf({ ...env, RAFT_REQUEST_TIMEOUT: "60 s" }))
      )
      const writeAll = Effect.forEach(clients, (client) => Effect.provideContext(write, client))
      const before = yield* writeAll
      yield* pods[2].loseVolume
      yield* (yield* start(2, settingsOf(2))).write
      yield* Effect.andThen(pods[0].write, pods[0].stop)
      assert.isAbove(Math.min(...yield* writeAll), Math.max(...before))
    }))

  it.live("is refused by a client that expects another name or authority", () =>
    Effect.gen(function*() {
      const { addresses, startAll } = yield* TcpPods.make
      yield* Effect.forEach(yield* startAll(settingsOf), (pod) => pod.write)
      // On a busy machine, a request can time out before a handshake has supplied the reason.
      const expectRefusal = (reason: RegExp, env: Record<string, string>) =>
        Effect.flip(Effect.provide(write, clientOf({ ...env, RAFT_REQUEST_TIMEOUT: "2 s" }))).pipe(
          Effect.map(String),
          Effect.repeat({ until: (error) => reason.test(error), times: 15 }),
          Effect.map((error) => assert.match(error, reason))
        )
      const RAFT_TCP_TLS_CA = Buffer.from(new Authority("another").certificate).toString("base64")
      yield* Effect.all([
        expectRefusal(/app-0.*app-1-\w+ answered/, { RAFT_PEERS: `app-0=${addresses[1]}` }),
        expectRefusal(/certificate/, { RAFT_PEERS: `app-1=${addresses[1]}`, RAFT_TCP_TLS_CA }),
        expectRefusal(/certificate/, { RAFT_MEMBERS: `${addresses[1]}`, RAFT_TCP_TLS_CA })
      ], { concurrency: 3 })
    }))

  it.live("is accepted by operators and remote clients, which need no setting", () =>
    Effect.gen(function*() {
      const { addresses, startAll } = yield* TcpPods.make
      const statuses = yield* Effect.forEach(yield* startAll(settingsOf), (pod) => pod.status)
      const members = addresses.slice(0, 1).map((address) => ({ address }))
      const environment = ConfigProvider.layer(ConfigProvider.fromEnvRecord(tls("worker")))
      const transport = Layer.provide(TcpTransport.layerClientConfig, environment)
      const operator = yield* Effect.provide(Operator.connect({ members }), transport)
      yield* Effect.forEach(members, ({ address }) => operator.node(address).status)
      for (const { id } of statuses) assert.strictEqual((yield* operator.node(id).status).id, id)
      const client = Layer.provide(Replicated.client([Locks.Locks], { members, requestTimeout: 60_000 }), transport)
      assert.isAbove(yield* Effect.provide(Locks.withLock("report", Effect.succeed), client), 0)
    }))
})

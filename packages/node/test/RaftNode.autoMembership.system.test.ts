/** `autoMembership` with real files, sockets and processes. */
import { RaftNode } from "@effect-raft/node"
import { Backup, Restoration } from "@effect-raft/storage"
import { TcpTransport } from "@effect-raft/transport"
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect, Layer, Schema } from "effect"
import { Locks, Raft, RaftConfig } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { join } from "node:path"
import { busyMachine } from "../../../test/fixtures/busyMachine.ts"
import * as Child from "../../../test/fixtures/Child.ts"
import { eventually } from "../../../test/fixtures/eventually.ts"
import { freePorts } from "../../../test/fixtures/freePorts.ts"
import { programOf } from "../../../test/fixtures/programs.ts"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"

const threePeers = Effect.map(freePorts(3), (ports) => {
  const members = ports.map((port, at) => ({ id: `app-${at}`, address: `127.0.0.1:${port}` }))
  return { members, RAFT_PEERS: members.map(({ address, id }) => `${id}=${address}`).join() }
})

const Report = Schema.Struct({ id: Schema.String, token: Schema.Finite, voters: Schema.Array(Schema.String) })

/** Starts a process on an empty volume, and waits until it is ready. */
const startEmpty = Effect.fnUntraced(function*(RAFT_ID: string, RAFT_PEERS: string) {
  const env = { ...process.env, RAFT_ID, RAFT_PEERS, RAFT_DIRECTORY: yield* temporaryDirectory }
  const child = yield* Child.start(process.execPath, [programOf("healingNode")], { env })
  const report = yield* child.awaitOutput(/report (\{.*\})\n/)
  return { ...yield* Schema.decodeEffect(Schema.fromJsonString(Report))(report), kill: child.stop("SIGKILL") }
})

it.live(
  "the first process loses its volume, and has replaced its predecessor when it is ready",
  () =>
    Effect.gen(function*() {
      const { RAFT_PEERS } = yield* threePeers
      const start = (name: string) => startEmpty(name, RAFT_PEERS)
      const [lost, second, third] = yield* Effect.all([start("app-0"), start("app-1"), start("app-2")], {
        concurrency: 3
      })
      yield* lost.kill
      const successor = yield* start("app-0")
      assert.deepStrictEqual(successor.voters, [successor.id, second.id, third.id])
      assert.isAbove(successor.token, Math.max(lost.token, second.token, third.token))
    }),
  120_000
)

/** A custom transport that counts its open client connections. */
const countingTransport = (listen: string, clients: Set<string>) =>
  Layer.effect(
    Transport,
    Transport.useSync((inner) => Transport.of({
      join: Effect.fnUntraced(function*(self, receive) {
        if (self.isClient === true) clients.add(self.node)
        yield* Effect.addFinalizer(() => Effect.sync(() => clients.delete(self.node)))
        return yield* inner.join(self, receive)
      })
    }))
  ).pipe(Layer.provide(TcpTransport.layer({ listen })))

const write = Locks.withLock("report", Effect.succeed)
const status = Raft.Raft.use((raft) => raft.status)

it.live(
  "a backup that is restored on one node grows to three voters, one start at a time, over a custom transport",
  () =>
    Effect.gen(function*() {
      const { members, RAFT_PEERS } = yield* threePeers
      const [original, restored] = [yield* temporaryDirectory, yield* temporaryDirectory]
      const [token, atLeast] = yield* Effect.provide(
        Effect.all([write, Raft.Raft.use((raft) => raft.snapshot)]),
        RaftNode.layer([], { directory: original, listen: members[0]?.address, exitOnFatal: false })
      )
      const file = join(original, "backup")
      yield* Backup.make({ directory: original, file, atLeast })
      const backup = yield* Backup.open(file)
      const cluster = { name: "restored", members: members.slice(0, 1), restoration: 1 }
      yield* Restoration.inDirectory(backup, yield* Restoration.plan(backup.description, cluster, "app-0"), restored)

      const clients = new Set<string>()
      const settings = Layer.merge(
        RaftConfig.layer({ ...busyMachine, electionTimeout: 500 }),
        ConfigProvider.layer(ConfigProvider.fromEnvRecord({ RAFT_PEERS, RAFT_CLUSTER: cluster.name }))
      )
      const nodes = yield* Effect.forEach(
        members,
        Effect.fnUntraced(function*({ address, id }) {
          const directory = id === "app-0" ? restored : yield* temporaryDirectory
          const transport = countingTransport(address, clients)
          const node = RaftNode.layer([], { id, directory, transport, autoMembership: true, exitOnFatal: false })
          return yield* Layer.build(Layer.provide(node, settings))
        })
      )
      const settled = eventually("there are three voters and no client connections", status, {
        every: 100,
        until: ({ members }) => members.filter(({ role }) => role === "voter").length === 3 && clients.size === 0
      })
      for (const node of nodes) {
        assert.isAbove(yield* Effect.provideContext(Effect.andThen(settled, write), node), token)
      }
    }),
  120_000
)

/** A service with dates on the production layer: over TCP, beside SQL, and with a remote client. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import { Backup, Restoration } from "@effect-raft/storage"
import { TcpTransport } from "@effect-raft/transport"
import { assert, it } from "@effect/vitest"
import { Clock, ConfigProvider, Context, DateTime, Effect, Fiber, Layer, Schema, Stream } from "effect"
import { Raft, RaftConfig, Replicated, Table } from "effect-raft"
import { SqlClient } from "effect/sql"
import { join } from "node:path"
import { busyMachine } from "../../../test/fixtures/busyMachine.ts"
import { freePorts } from "../../../test/fixtures/freePorts.ts"
import { temporaryDirectory } from "../../../test/fixtures/temporaryDirectory.ts"

const day = 86_400_000

class Lot extends Schema.Class<Lot>("Lot")({ createdAt: Schema.DateTimeUtc, closesAt: Schema.DateTimeUtc }) {}

const Lots = Table.schema(Schema.String, Lot, { indexes: { closing: (lot) => [lot.closesAt.epochMilliseconds] } })

class Auctions extends Replicated.Service<Auctions>()("test/Auctions", {
  state: Lots,
  commands: { List: Replicated.command({ payload: { name: Schema.String, millis: Schema.Int }, success: Lot }) },
  queries: { Open: Replicated.query({ success: Schema.Array(Schema.String) }) }
}) {
  static readonly layer = Auctions.toLayer(Table.empty(Lots), {
    List: (lots, { millis, name }, _, now) => {
      const lot = new Lot({ createdAt: DateTime.makeUnsafe(now), closesAt: DateTime.makeUnsafe(now + millis) })
      return [Table.set(lots, name, lot), lot]
    },
    Open: (lots) => Array.from(lots, ([name]) => name)
  }, {
    time: "date",
    due: (lots) => Table.due(lots, "closing"),
    onDue: (lots, now) => Table.expire(lots, "closing", { now })
  })
}

const open = Auctions.use((auctions) => auctions.Open())

/** Lists a lot, and checks its date against the real clock. A busy machine can make the date a little late. */
const list = Effect.fnUntraced(function*(name: string, millis: number) {
  const before = yield* Clock.currentTimeMillis
  const { createdAt } = yield* Auctions.use((auctions) => auctions.List({ name, millis }))
  assert.isAtLeast(createdAt.epochMilliseconds, before - 10_000)
  assert.isAtMost(createdAt.epochMilliseconds, (yield* Clock.currentTimeMillis) + 100)
})

const clockAhead = (millis: number) =>
  Layer.effect(
    Clock.Clock,
    Effect.map(Clock.Clock, (clock): Clock.Clock => {
      const read = () => clock.currentTimeMillisUnsafe() + millis
      return Object.assign(Object.create(clock), {
        currentTimeMillisUnsafe: read,
        currentTimeMillis: Effect.sync(read)
      })
    })
  )

const migrate = SqlClient.SqlClient.use((sql) => sql`CREATE TABLE IF NOT EXISTS bids (amount INTEGER)`)

const nodeOf = (directory: string, env: Record<string, string>, skew = 0) =>
  RaftNode.layer([Auctions.layer, Sql.service()], { directory, migrate, exitOnFatal: false }).pipe(
    Layer.provide([
      RaftConfig.layer(busyMachine),
      ConfigProvider.layer(ConfigProvider.fromEnvRecord(env)),
      clockAhead(skew)
    ])
  )

const addresses = (count: number) => Effect.map(freePorts(count), (ports) => ports.map((port) => `127.0.0.1:${port}`))

it.live("keeps the date while it grows to three nodes, of which the next leader is a year ahead", () =>
  Effect.gen(function*() {
    const members = (yield* addresses(3)).map((address, at) => ({ id: `n${at + 1}`, address }))
    const first = yield* Layer.build(nodeOf(yield* temporaryDirectory, { RAFT_TCP_LISTEN: members[0]!.address }))
    const raft = Context.get(first, Raft.Raft)
    yield* Effect.provideContext(list("lamp", day), first)
    yield* raft.snapshot
    for (const { address, id } of members.slice(1)) {
      const env = { RAFT_ID: id, RAFT_TCP_LISTEN: address }
      const node = nodeOf(yield* temporaryDirectory, env, id === "n2" ? 365 * day : 0)
      const starting = yield* Effect.forkChild(Layer.build(node))
      yield* raft.addVoter({ id, address })
      assert.deepStrictEqual(yield* Effect.provideContext(open, yield* Fiber.join(starting)), ["lamp"])
    }
    yield* raft.transfer("n2")

    const client = Layer.provide(Replicated.client([Auctions], { members }), TcpTransport.layerClientConfig)
    const closed = Stream.runDrain(Stream.takeUntil(Replicated.watch(Auctions, "Open"), (all) => !all.includes("vase")))
    const remaining = list("vase", 300).pipe(Effect.andThen(closed), Effect.andThen(open), Effect.provide(client))
    assert.deepStrictEqual(yield* remaining, ["lamp"])
    yield* Effect.provideContext(open, first)
    assert.match((yield* raft.explain()).reasons.join(), /the clock of n2 is 36\dd/)
  }))

it.live("a backup that is restored a week later closes the lots of that week before its first read", () =>
  Effect.gen(function*() {
    const [[address = ""], directory, restored] = yield* Effect.all([
      addresses(1),
      temporaryDirectory,
      temporaryDirectory
    ])
    const write = Effect.all([list("lamp", day), list("vase", 30 * day), Raft.Raft.use((raft) => raft.snapshot)])
    const [, , atLeast] = yield* Effect.provide(write, nodeOf(directory, { RAFT_TCP_LISTEN: address }))
    const file = join(directory, "backup")
    yield* Backup.make({ directory, file, atLeast })
    const backup = yield* Backup.open(file)
    const cluster = { name: "restored", members: [{ id: "n1", address }], restoration: 1 }
    yield* Restoration.inDirectory(backup, yield* Restoration.plan(backup.description, cluster, "n1"), restored)
    const node = nodeOf(restored, { RAFT_TCP_LISTEN: address, RAFT_CLUSTER: "restored" }, 7 * day)
    assert.deepStrictEqual(yield* Effect.provide(open, node), ["vase"])
  }))

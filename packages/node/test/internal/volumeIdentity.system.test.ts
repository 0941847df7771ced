/** Which node may start on which volume, with real files and sockets. */
import { RaftNode } from "@effect-raft/node"
import { Backup, Restoration } from "@effect-raft/storage"
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Context, Effect, Fiber, Layer } from "effect"
import { Locks, Raft, RaftConfig } from "effect-raft"
import { cpSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { busyMachine } from "../../../../test/fixtures/busyMachine.ts"
import { freePorts } from "../../../../test/fixtures/freePorts.ts"
import { temporaryDirectory } from "../../../../test/fixtures/temporaryDirectory.ts"

type List = "RAFT_PEERS" | "RAFT_MEMBERS" | "no list"
type Settings = Record<string, string>

const addresses = (count: number) => Effect.map(freePorts(count), (ports) => ports.map((port) => `127.0.0.1:${port}`))

const nodeOf = (directory: string, env: Settings) =>
  RaftNode.layer([], { directory, exitOnFatal: false }).pipe(
    Layer.provide([RaftConfig.layer(busyMachine), ConfigProvider.layer(ConfigProvider.fromEnvRecord(env))])
  )

const alone = (id: string, list: List, address: string): Settings => ({
  RAFT_ID: id,
  ...list === "no list" ? { RAFT_TCP_LISTEN: address } : { [list]: `${id}=${address}` }
})

const ownId = Raft.Raft.use((raft) => Effect.map(raft.status, ({ id }) => id))
const write = Locks.withLock("report", Effect.succeed)

/** Expects the node to refuse the volume. Returns the ID that the error advises after a rename. */
const advisedId = Effect.fnUntraced(function*(directory: string, env: Settings) {
  const error = yield* Effect.flip(Effect.provide(ownId, nodeOf(directory, env)))
  assert.strictEqual(error._tag === "StorageError" && error.reason._tag, "Foreign")
  return /set its ID back to (\S+),/.exec(error.message)?.[1] ?? assert.fail(error.message)
})

it.live.each([
  ["app-2", "app-3"],
  ["app-1", "app-10"],
  ["app-10", "app-1"],
  ["app-1", "app-1-0"],
  ["app-1-0", "app-1"],
  ["app-1", "app"],
  ["app-12345678", "app"]
])(
  "a clone of the volume of %s is refused by %s, and stays unchanged",
  ([owner = "", other = ""]) =>
    Effect.gen(function*() {
      const [address = ""] = yield* addresses(1)
      const [original, clone] = [yield* temporaryDirectory, yield* temporaryDirectory]
      yield* Effect.provide(write, nodeOf(original, alone(owner, "RAFT_PEERS", address)))
      cpSync(original, clone, { recursive: true })
      assert.strictEqual(yield* advisedId(clone, alone(other, "RAFT_PEERS", address)), owner)
      const identityOf = (directory: string) => readFileSync(join(directory, "raft", "identity.json"), "utf8")
      assert.strictEqual(identityOf(clone), identityOf(original))
    })
)

it.live.each<{ readonly created: List; readonly started: List; readonly id: string }>([
  { created: "RAFT_PEERS", started: "RAFT_PEERS", id: "new" },
  { created: "RAFT_PEERS", started: "RAFT_MEMBERS", id: "old" },
  { created: "RAFT_PEERS", started: "RAFT_MEMBERS", id: "new" },
  { created: "RAFT_PEERS", started: "no list", id: "old" },
  { created: "RAFT_MEMBERS", started: "RAFT_PEERS", id: "new" },
  { created: "RAFT_MEMBERS", started: "RAFT_MEMBERS", id: "new" }
])(
  "a volume of `old` with $created is refused by $id with $started, and opens with the advised ID",
  ({ created, id, started }) =>
    Effect.gen(function*() {
      const [address = ""] = yield* addresses(1)
      const directory = yield* temporaryDirectory
      const run = (env: Settings) => Effect.provide(Effect.all([ownId, write]), nodeOf(directory, env))
      const [member, token] = yield* run(alone("old", created, address))
      const advised = yield* advisedId(directory, alone(id, started, address))
      const [sameMember, laterToken] = yield* run(alone(advised, started, address))
      assert.strictEqual(sameMember, member)
      assert.isAbove(laterToken, token)
    })
)

it.live("a node accepts its generated ID as its name", () =>
  Effect.gen(function*() {
    const [address = ""] = yield* addresses(1)
    const directory = yield* temporaryDirectory
    const id = yield* Effect.provide(ownId, nodeOf(directory, alone("app-0", "RAFT_PEERS", address)))
    assert.strictEqual(yield* Effect.provide(ownId, nodeOf(directory, alone(id, "RAFT_PEERS", address))), id)
  }))

it.live("swapped volumes are refused, and a renamed pod rejoins at a new address by following the error", () =>
  Effect.gen(function*() {
    const [first = "", second = "", third = "", moved = ""] = yield* addresses(4)
    const volumes = [yield* temporaryDirectory, yield* temporaryDirectory, yield* temporaryDirectory] as const
    const pod = (id: string, last = `app-2=${third}`) => ({
      RAFT_ID: id,
      RAFT_PEERS: `app-0=${first},app-1=${second},${last}`
    })
    const startAll = (...chosen: ReadonlyArray<string>) =>
      Effect.forEach(chosen, (volume, at) => Layer.build(nodeOf(volume, pod(`app-${at}`))), { concurrency: 3 })
    yield* Effect.scoped(startAll(...volumes))
    assert.strictEqual(yield* advisedId(volumes[1], pod("app-0")), "app-1")
    assert.strictEqual(yield* advisedId(volumes[0], pod("app-1")), "app-0")

    const running = (yield* startAll(volumes[0], volumes[1])).map(Context.get(Raft.Raft))
    const name = yield* advisedId(volumes[2], pod("web-2", `web-2=${moved}`))
    const renamed = yield* Effect.forkChild(Layer.build(nodeOf(volumes[2], pod(name, `${name}=${moved}`))))
    const leaders = yield* Effect.filter(running, ({ status }) => Effect.map(status, ({ id, leader }) => id === leader))
    const raft = leaders[0] ?? assert.fail("no node is the leader")
    const members = (yield* raft.status).members.map(({ address, id }) => ({
      id,
      address: address === third ? moved : address
    }))
    // This is the change that `effect-raft move` makes.
    yield* raft.changeMembership({ _tag: "Replace", members, voters: members.map(({ id }) => id) })
    assert.isAbove(yield* Effect.provideContext(write, yield* Fiber.join(renamed)), 0)
  }))

it.live("a restored volume opens only as the member that it was restored for", () =>
  Effect.gen(function*() {
    const [address = ""] = yield* addresses(1)
    const [directory, restored] = [yield* temporaryDirectory, yield* temporaryDirectory]
    const snapshot = Effect.andThen(write, Raft.Raft.use((raft) => raft.snapshot))
    const atLeast = yield* Effect.provide(snapshot, nodeOf(directory, alone("app-0", "RAFT_PEERS", address)))
    const file = join(directory, "backup")
    yield* Backup.make({ directory, file, atLeast })
    const backup = yield* Backup.open(file)
    const cluster = { name: "restored", members: [{ id: "app-0", address }], restoration: 1 }
    yield* Restoration.inDirectory(backup, yield* Restoration.plan(backup.description, cluster, "app-0"), restored)
    const pod = (id: string) => ({ ...alone(id, "RAFT_PEERS", address), RAFT_CLUSTER: "restored" })
    assert.strictEqual(yield* advisedId(restored, pod("app-1")), "app-0")
    assert.strictEqual(yield* Effect.provide(ownId, nodeOf(restored, pod("app-0"))), "app-0")
  }))

/** `RaftNode.serve` and `RaftNode.layer` open each other's data directories. */
import { Backup, Restoration } from "@effect-raft/storage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import * as Stores from "@effect-raft/stores"
import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Effect, Layer } from "effect"
import { MemoryStorage, Raft, RaftConfig } from "effect-raft"
import type { Storage, StorageError } from "effect-raft/Storage"
import { globSync } from "node:fs"
import { join } from "node:path"
import { busyMachine } from "../fixtures/busyMachine.ts"
import { sampleOf } from "../fixtures/completeRun.ts"
import * as Logs from "../fixtures/Logs.ts"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"
import { type Constructor, nodeLayer } from "../upgrade/raftNode/nodeLayer.ts"
import { after, migrate, services, totals, visit } from "./App.ts"

interface Site {
  readonly directory: string
  readonly env: Readonly<Record<string, string>>
  readonly storage?: Layer.Layer<Storage, StorageError> | undefined
}

/** The entries of a directory that tell where its log, its database and its identity are. */
const layoutOf = (cwd: string) => globSync(["{app.db,node.db,custom-storage.txt,raft}", "raft/identity.json"], { cwd })

/** Starts a sole node, counts a visit, and takes a snapshot. */
const visitWith = Effect.fnUntraced(function*(constructor: Constructor, { directory, env, storage }: Site) {
  const errors: Array<string> = []
  const node = nodeLayer(constructor, services, { directory, migrate, exitOnFatal: false, ...storage && { storage } })
  const context = yield* Layer.build(Layer.provide(Layer.provideMerge(Stores.layerStores(), node), [
    RaftConfig.layer(busyMachine),
    Logs.into(errors, "Error"),
    ConfigProvider.layer(ConfigProvider.fromEnv({ env }))
  ]))
  return yield* Effect.gen(function*() {
    const raft = yield* Raft.Raft
    yield* visit
    yield* raft.snapshot
    const { alarms, id } = yield* raft.status
    assert.deepStrictEqual([alarms, errors], [[], []])
    return { id, totals: yield* totals, layout: layoutOf(directory).sort() }
  }).pipe(Effect.provide(context))
}, Effect.scoped)

const sqliteIn = (directory: string) => SqliteStorage.layer({ file: join(directory, "node.db") })
const custom = () => MemoryStorage.layerDisk(MemoryStorage.makeDisk())

const newSite = (list: "RAFT_MEMBERS" | "RAFT_PEERS") =>
  Effect.map(temporaryDirectory, (root) => {
    const address = `unix:${join(root, "sock")}`
    return { root, address, directory: join(root, "data"), env: { RAFT_ID: "web", [list]: `web=${address}` } }
  })

describe.each([["layer", "serve"], ["serve", "layer"]] as const)("after %s, %s", (first, second) => {
  const sample = <const A>(...cases: ReadonlyArray<A>) => sampleOf(cases, 2, first === "layer" ? 0 : 1)

  it.live.each(sample(
    { name: "files", storageIn: () => undefined, layout: [] },
    { name: "SQLite", storageIn: sqliteIn, layout: ["node.db"] },
    { name: "a custom storage", storageIn: custom, layout: ["custom-storage.txt"] }
  ))(
    "keeps the data and the generated ID on $name, and refuses to hide them",
    ({ layout, storageIn }) =>
      Effect.gen(function*() {
        const { directory, env } = yield* newSite("RAFT_PEERS")
        const site = { directory, env, storage: storageIn(directory) }
        const created = yield* visitWith(first, site)
        assert.match(created.id, /^web-[0-9a-f]{8}$/)
        assert.sameMembers(created.layout, ["app.db", "raft", "raft/identity.json", ...layout])

        const other = site.storage === undefined ? sqliteIn(directory) : undefined
        const refusal = yield* Effect.flip(visitWith(second, { ...site, storage: other }))
        assert.include(refusal.message, "would hide the data")

        assert.deepStrictEqual(yield* visitWith(second, site), { ...created, totals: after(2) })
      })
  )

  it.live.each(sample(
    { kind: "file", storageIn: () => undefined, layout: ["app.db"] },
    { kind: "sqlite", storageIn: sqliteIn, layout: ["app.db", "node.db"] }
  ))("uses a log in place that a restore wrote as $kind", ({ kind, layout, storageIn }) =>
    Effect.gen(function*() {
      const [lost, { address, directory, env, root }] = [yield* newSite("RAFT_MEMBERS"), yield* newSite("RAFT_PEERS")]
      yield* visitWith(second, lost)
      yield* Backup.make({ directory: join(lost.directory, "raft"), file: join(root, "backup") })
      const backup = yield* Backup.open(join(root, "backup"))
      const cluster = { name: "restored", members: [{ id: "web", address }], restoration: 1 }
      yield* Restoration.inDirectory(
        backup,
        yield* Restoration.plan(backup.description, cluster, "web"),
        directory,
        kind
      )

      const site = { directory, env: { ...env, RAFT_CLUSTER: cluster.name }, storage: storageIn(directory) }
      assert.deepStrictEqual(yield* visitWith(first, site), { id: "web", totals: after(2), layout: [...layout] })
      assert.deepStrictEqual(yield* visitWith(second, site), { id: "web", totals: after(3), layout: [...layout] })
    }))
})

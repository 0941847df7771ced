/** A change of storage never hides the log in a node's directory. */
import { FileStorage } from "@effect-raft/storage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { MemoryNetwork, MemoryStorage } from "effect-raft"
import { Storage, type StorageError } from "effect-raft/Storage"
import { cpSync, readdirSync, renameSync, rmSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import * as Logs from "../../../../test/fixtures/Logs.ts"
import { temporaryDirectory } from "../../../../test/fixtures/temporaryDirectory.ts"
import { layerFiles, layoutOf } from "../../src/internal/dataDirectory.ts"
import * as VolumeIdentity from "../../src/internal/volumeIdentity.ts"

type StorageLayer = Layer.Layer<Storage, StorageError>

const inNode = (directory: string, given = layerFiles(directory)): StorageLayer =>
  Layer.provide(
    Layer.effect(Storage, Storage.use((own) => Effect.map(layoutOf(directory, own), ({ storage }) => storage))),
    given
  )
const sqlite = (...path: ReadonlyArray<string>) => SqliteStorage.layer({ file: join(...path) })
const custom = () => MemoryStorage.layerDisk(MemoryStorage.makeDisk())

/** Opens the storage, and returns its disk ID and the logged messages. */
const open = Effect.fnUntraced(function*(layer: StorageLayer, incarnation: number, node = "n1") {
  const logged: Array<string> = []
  const loaded = yield* Storage.use((storage) => storage.open({ cluster: "raft", node, incarnation })).pipe(
    Effect.provide([Layer.fresh(layer), Logs.into(logged)])
  )
  return { disk: loaded.incarnation, logged }
})

const kinds: Record<string, (directory: string) => StorageLayer> = {
  "flat files": (directory) => FileStorage.layer({ directory }),
  "files in raft": (directory) => FileStorage.layer({ directory: join(directory, "raft") }),
  "a restored database": (directory) => inNode(directory, sqlite(directory, "node.db")),
  "a database of any name": (directory) => inNode(directory, sqlite(directory, "log")),
  "files elsewhere": (directory) => inNode(directory, FileStorage.layer({ directory: join(directory, "a", "b") })),
  "a custom storage": (directory) => inNode(directory, custom())
}

for (const [name, make] of Object.entries(kinds)) {
  it.live(`refuses every other storage after ${name}, and leaves nothing behind`, () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const first = make(directory)
      yield* open(first, 1)
      const files = readdirSync(directory, { recursive: true })
      const others = Object.values(kinds).filter((other) => other !== make).map((other) => other(directory))
      others.push(inNode(directory, MemoryStorage.layer), inNode(directory, custom()))
      others.push(sqlite(directory, "raft", "node.db"))
      if (!name.includes("database")) others.push(sqlite(directory, "separate.db"))
      for (const other of [...others, ...others]) {
        assert.include((yield* Effect.flip(open(other, 2))).message, "would hide the data")
      }
      assert.deepStrictEqual(readdirSync(directory, { recursive: true }), files)
      assert.deepStrictEqual(yield* open(first, 3), { disk: 1, logged: [] })
    }))
}

it.live("finds a database that is in use, or was copied without its lock file", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const refusal = Effect.map(Effect.flip(open(inNode(directory), 2)), ({ message }) => message)
    const running = Storage.use((storage) => storage.open({ cluster: "raft", node: "n1", incarnation: 1 }))
    assert.include(yield* Effect.provide(Effect.andThen(running, refusal), sqlite(directory, "a.db")), "a.db")
    rmSync(join(directory, "a.db-lock"))
    assert.include(yield* refusal, "a.db")
  }))

it.live.each([
  { where: "under another ID", node: "web", first: (directory: string) => sqlite(directory, "node.db") },
  {
    where: "in a subdirectory",
    node: "n1",
    first: (directory: string) => FileStorage.layer({ directory: join(directory, "log") })
  },
  {
    where: "in a subdirectory's database",
    node: "n1",
    first: (directory: string) => sqlite(directory, "n1", "node.db")
  }
])("refuses to hide a log $where", ({ first, node }) =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    yield* open(first(directory), 1)
    assert.include((yield* Effect.flip(open(inNode(directory), 2, node))).message, "would hide the data")
  }))

it.live("starts beside other nodes and an application's database", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const database = new DatabaseSync(join(directory, "app.db"))
    database.exec("CREATE TABLE facts (name TEXT)")
    database.close()
    const neighbours = [
      open(FileStorage.layer({ directory: join(directory, "n4") }), 3, "n4"),
      open(inNode(directory, MemoryStorage.layer), 4),
      open(inNode(directory, MemoryStorage.layer), 5),
      open(inNode(directory), 6),
      open(sqlite(directory, "a.db"), 1, "n2"),
      open(sqlite(directory, "b.db"), 2, "n2")
    ]
    assert.deepStrictEqual((yield* Effect.all(neighbours)).flatMap(({ logged }) => logged), [])
  }))

it.live("starts with two logs, and names both until one is removed", () =>
  Effect.gen(function*() {
    const [directory, flat] = [yield* temporaryDirectory, yield* temporaryDirectory]
    yield* open(inNode(directory), 1)
    yield* open(FileStorage.layer({ directory: flat }), 2)
    cpSync(flat, directory, { recursive: true })
    const { disk, logged } = yield* open(inNode(directory), 3)
    assert.deepStrictEqual([disk, logged.length], [2, 1])
    for (const path of [directory, join(directory, "raft")]) assert.include(logged.join(), JSON.stringify(path))
    for (const name of readdirSync(flat)) rmSync(join(directory, name))
    assert.deepStrictEqual(yield* open(inNode(directory), 3), { disk: 1, logged: [] })
  }))

it.live("starts on a custom storage that has data, and reports the log that it ignores", () =>
  Effect.gen(function*() {
    const vote = {
      hardState: { term: 1, votedFor: "n1" },
      truncateAfter: undefined,
      entries: undefined,
      boundary: undefined
    }
    const used = custom()
    yield* Storage.use((storage) =>
      Effect.andThen(storage.open({ cluster: "raft", node: "n1", incarnation: 1 }), storage.write([vote]))
    ).pipe(Effect.provide(used))
    for (const [first, named] of [[undefined, "FileStorage.layer"], [custom(), "custom-storage.txt"]] as const) {
      const directory = yield* temporaryDirectory
      yield* open(inNode(directory, first), 12)
      // The second start shows that the first has not replaced the marker of the other storage.
      for (const incarnation of [3, 4]) {
        const { disk, logged } = yield* open(inNode(directory, used), incarnation)
        assert.deepStrictEqual([disk, logged.length], [1, 1])
        assert.include(logged.join(), named)
      }
    }
  }))

it.live("leaves no marker for a log that a search finds", () =>
  Effect.gen(function*() {
    for (const file of [undefined, "node.db", "raft/node.db"]) {
      const directory = yield* temporaryDirectory
      yield* open(inNode(directory, file === undefined ? undefined : sqlite(directory, file)), 1)
      assert.notInclude(readdirSync(directory), "custom-storage.txt")
    }
  }))

it.live("refuses to hide a log that has its generated ID, but starts beside an archive", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    yield* open(FileStorage.layer({ directory: join(directory, "log") }), 1, "n1-0123abcd")
    assert.include((yield* Effect.flip(open(inNode(directory), 2))).message, "would hide the data")
    renameSync(join(directory, "log"), join(directory, "archive"))
    assert.deepStrictEqual(yield* open(inNode(directory), 2), { disk: 2, logged: [] })
  }))

it.live("keeps an ID from RAFT_PEERS for as long as the storage keeps its log", () =>
  Effect.gen(function*() {
    const start = Effect.fnUntraced(function*(directory: string, given: StorageLayer) {
      const { log } = yield* Effect.provide(Storage.use((own) => layoutOf(directory, own)), given)
      const { id } = yield* VolumeIdentity.of(log, { id: "n1" }, [{ id: "n1", address: "n1" }])
      return yield* Effect.as(open(inNode(directory, given), 1, id), id)
    })
    for (const make of [(directory: string) => sqlite(directory, "raft.db"), custom]) {
      const [fresh, used] = [yield* temporaryDirectory, yield* temporaryDirectory]
      const [empty, existing] = [make(fresh), make(used)]
      assert.strictEqual(yield* start(fresh, empty), yield* start(fresh, empty))
      yield* open(inNode(used, existing), 1)
      assert.strictEqual(yield* start(used, existing), "n1")
    }
    const volatile = start(yield* temporaryDirectory, MemoryStorage.layer)
    assert.notStrictEqual(yield* volatile, yield* volatile)
  }).pipe(Effect.provide(Layer.provide(MemoryNetwork.layerTransport, MemoryNetwork.layer()))))

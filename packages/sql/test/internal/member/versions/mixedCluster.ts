/** In-memory members that run made-up SQLite versions, and keep their databases across restarts. */
import { RunningClock } from "@effect-raft/testing"
import { Context, Effect, Exit, Layer, Logger, Scope } from "effect"
import { Locks, MemoryNetwork, MemoryStorage, Part, Raft, RaftConfig, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { SqlClient } from "effect/sql"
import { vi } from "vitest"
import { definitionOf } from "../../../../src/internal/member/replica/sqlPart.ts"
import { MemoryStore } from "../../../../src/internal/sqlite/stores/memoryStore.ts"

export const inVirtualTime = <A, E>(test: Effect.Effect<A, E, Scope.Scope>) =>
  test.pipe(Effect.scoped, Effect.provide(RunningClock.layer))

interface Member {
  readonly sql: SqlClient.SqlClient
  readonly raft: Raft.Raft["Service"]
  readonly stop: Effect.Effect<void>
}

/** An ID that starts with `w` is a witness. On a member of version `n`, the SQL function `digits()` returns `n`. */
export const makeCluster = Effect.fnUntraced(
  function*(versions: Record<string, number>, { isShared = false, delay = 0 } = {}) {
    const members = Object.keys(versions).map((id) => ({ id, address: id, isWitness: id.startsWith("w") }))
    const [network, outer] = [MemoryNetwork.make({ delay: [delay, delay] }), yield* Effect.scope]
    const disks: Record<string, ReturnType<typeof MemoryStorage.makeDisk>> = {}
    const files = new Map<string, Uint8Array>()
    const nodes: Record<string, Member> = {}
    const logs: Array<string> = []
    let starting = { id: "", version: 0 }
    const [owners, { open }] = [new WeakMap<MemoryStore, typeof starting>(), MemoryStore.prototype]
    const spy = vi.spyOn(MemoryStore.prototype, "open").mockImplementation(function(this: MemoryStore) {
      const [database, owner] = [open.call(this), owners.get(this) ?? starting]
      if (!owners.has(this) && files.has(owner.id)) database.deserialize(files.get(owner.id)!)
      owners.set(this, owner)
      database.function("digits", () => owner.version)
      const close = database.close.bind(database)
      database.close = () => {
        files.set(owner.id, database.serialize())
        close()
      }
      return database
    })
    yield* Effect.addFinalizer(() => Effect.sync(() => spy.mockRestore()))
    const start = Effect.fnUntraced(function*(id: string, version: number, acceptReplay = 0) {
      starting = { id, version }
      const part = Part.make(definitionOf({ file: ":memory:" }, { sqlite: `3.${version}`, name: `Node ${version}` }))
      const options = id in versions ? { id, bootstrap: { members } } : { id }
      const layer: ReturnType<typeof part> = isShared ? Replicated.node([Locks.layer, part], options) : part(options)
      const scope = yield* Scope.fork(outer)
      const node = Layer.provide(layer, [
        MemoryStorage.layerDisk(disks[id] ??= MemoryStorage.makeDisk()),
        Layer.succeed(Transport, network),
        RaftConfig.layer({ acceptReplay }),
        Logger.layer([Logger.make(({ message }) => void logs.push(`${id}: ${message}`))])
      ])
      const services = yield* Layer.buildWithScope(Layer.fresh(node), scope)
      const [sql, raft] = [Context.get(services, SqlClient.SqlClient), Context.get(services, Raft.Raft)]
      return nodes[id] = { sql, raft, stop: Scope.close(scope, Exit.void) }
    })
    for (const [id, version] of Object.entries(versions)) yield* start(id, version)
    yield* Effect.sleep("3 seconds")
    yield* nodes["n1"]!.sql`CREATE TABLE t (id INTEGER PRIMARY KEY, n)`
    /** The results of a query on all members, once they have had time to repair themselves. */
    const everywhere = (query: string) =>
      Effect.flatMap(Effect.sleep("15 seconds"), () =>
        Effect.forEach(
          Object.keys(nodes).filter((id) => !id.startsWith("w")),
          (id) => Effect.map(nodes[id]!.sql.unsafe(query).values, (rows) => rows.flat())
        ))
    const logged = (pattern: RegExp) => logs.filter((line) => pattern.test(line))
    return { everywhere, files, logged, node: (id: string) => nodes[id]!, start }
  }
)

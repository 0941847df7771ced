/** Writes while members announce different SQLite versions. */
import { RunningClock } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer } from "effect"
import { MemoryNetwork, MemoryStorage, Raft, RaftConfig } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { SqlClient } from "effect/sql"
import { DatabaseSync } from "node:sqlite"
import { memberLayer } from "../../../../memberLayer.ts"
import { members } from "../../../../nodes.ts"

/** Three in-memory members. While `other.isMixed`, each sees its peers on another SQLite version. */
const start = Effect.gen(function*() {
  const network = MemoryNetwork.make()
  const other = { isMixed: true }
  const transport = Transport.of({
    join: (...args) =>
      Effect.map(network.join(...args), (connection) => ({
        ...connection,
        peers: Effect.map(
          connection.peers,
          (peers) =>
            peers.map((peer) => other.isMixed ? { ...peer, attributes: { ...peer.attributes, sql: "3.0" } } : peer)
        )
      }))
  })
  const nodes = yield* Effect.forEach(
    members,
    Effect.fnUntraced(function*({ id }) {
      const { function: define } = DatabaseSync.prototype
      // A function that computes another value on n3, as an older SQLite version might.
      DatabaseSync.prototype.function = function(this: DatabaseSync, ...args: ReadonlyArray<unknown>) {
        Reflect.apply(define, this, ["digits", () => id === "n3" ? 15 : 17])
        Reflect.apply(define, this, args)
      }
      const node = memberLayer({ id, bootstrap: { members }, file: ":memory:" }).pipe(
        Layer.provide([MemoryStorage.layerDisk(MemoryStorage.makeDisk()), Layer.succeed(Transport, transport)]),
        Layer.provide(RaftConfig.layer({ featureLevel: 1 }))
      )
      const services = yield* Effect.ensuring(
        Layer.build(Layer.fresh(node)),
        Effect.sync(() => DatabaseSync.prototype.function = define)
      )
      return { sql: Context.get(services, SqlClient.SqlClient), raft: Context.get(services, Raft.Raft) }
    })
  )
  return { nodes, other }
})

/** The same members, with a large table. */
const startWithRows = Effect.gen(function*() {
  const { nodes, other } = yield* start
  const { sql } = nodes[0]!
  yield* sql`CREATE TABLE t (n)`
  yield* sql`INSERT INTO t WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 50000) SELECT 0 FROM n`
  const values = Effect.forEach(nodes, ({ sql }) => sql`SELECT n FROM t WHERE rowid = 25000`.values)
  return { nodes, other, values: Effect.map(Effect.delay(values, "5 seconds"), (all) => all.flat(2)) }
})

const update = (sql: SqlClient.SqlClient) => sql`UPDATE t SET n = digits() WHERE rowid = 25000`

it.effect("a write through the majority is acknowledged, and the other member is rebuilt", () =>
  Effect.gen(function*() {
    const { nodes, values } = yield* startWithRows
    yield* update(nodes[0]!.sql)
    assert.deepStrictEqual(yield* values, [17, 17, 17])
  }).pipe(Effect.scoped, Effect.provide(RunningClock.layer)))

it.effect("a write through the member that computes another value may have happened", () =>
  Effect.gen(function*() {
    const { nodes, values } = yield* startWithRows
    const exit = yield* Effect.exit(update(nodes[2]!.sql))
    assert.isTrue(Exit.isFailure(exit))
    assert.include(String(exit), "different SQLite versions")
    assert.deepStrictEqual(yield* values, [17, 17, 17])
  }).pipe(Effect.scoped, Effect.provide(RunningClock.layer)))

it.effect("all rows are compared once the versions are equal again", () =>
  Effect.gen(function*() {
    const { nodes, other, values } = yield* startWithRows
    other.isMixed = false
    // Unchecked, and before the leader's next poll.
    yield* update(nodes[0]!.sql)
    assert.deepStrictEqual(yield* values, [17, 17, 17])
  }).pipe(Effect.scoped, Effect.provide(RunningClock.layer)))

it.effect.each([
  "UPDATE items SET position = position + 1 WHERE rank > 0",
  "UPDATE items SET token = random() WHERE rank > 0"
])("a checked transaction commits only the rows that it has seen: %s", (statement) =>
  Effect.gen(function*() {
    const { sql } = (yield* start).nodes[0]!
    // SQLite visits these rows in index order, but in row ID order if the table has a trigger.
    yield* sql`CREATE TABLE items (rank, position UNIQUE, token); CREATE INDEX by_rank ON items (rank)`
    yield* sql`INSERT INTO items VALUES (2, 1, ''), (1, 2, '')`
    const rows = sql`SELECT position, CAST(token AS TEXT) FROM items ORDER BY rowid`.values
    const before = yield* rows
    const transaction = sql.withTransaction(Effect.andThen(sql.unsafe(statement), rows))
    const seen = yield* Effect.orElseSucceed(transaction, () => before)
    assert.deepStrictEqual(yield* rows, seen)
  }).pipe(Effect.scoped, Effect.provide(RunningClock.layer)))

it.effect.each([
  "SELECT name FROM Pragma_Table_List ORDER BY 1",
  "PRAGMA /* all */ 'table_list'",
  "SELECT name FROM sqlite_temp_master",
  `SELECT name FROM "temp" . sqlite_schema`
])("a transaction that lists temporary objects commits, and is still checked: %s", (query) =>
  Effect.gen(function*() {
    const { nodes } = yield* start
    const insert = ({ sql }: typeof nodes[number]) =>
      sql.withTransaction(Effect.andThen(sql.unsafe(query), sql`INSERT INTO numbers VALUES (digits())`))
    yield* nodes[0]!.sql`CREATE TABLE numbers (n)`
    assert.include(String(yield* Effect.exit(insert(nodes[2]!))), "different SQLite versions")
    yield* insert(nodes[0]!)
    assert.deepStrictEqual(yield* nodes[0]!.sql`SELECT n FROM numbers`.values, [[17], [17]])
  }).pipe(Effect.scoped, Effect.provide(RunningClock.layer)))

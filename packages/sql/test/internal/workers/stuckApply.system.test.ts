/** An entry that passes its trial and never ends in the log: the alarm, shutdown, and skipping the entry. */
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Schedule } from "effect"
import { MemoryNetwork, Operator, type Raft } from "effect-raft"
import { execFileSync } from "node:child_process"
import { existsSync, readdirSync, renameSync, rmSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { vi } from "vitest"
import { ifComplete } from "../../../../../test/fixtures/completeRun.ts"
import { eventually } from "../../../../../test/fixtures/eventually.ts"
import * as Binaries from "../../../../../test/runtimes/binaries.ts"
import { Database } from "../../../src/internal/sqlite/database/database.ts"
import { MemoryStore } from "../../../src/internal/sqlite/stores/memoryStore.ts"
import * as Runtime from "../../../src/internal/sqlite/versions/runtime.ts"
import { encode, encodeV2 } from "../../../src/internal/statements/protocol/commandCodec.ts"
import { pack } from "../../../src/internal/statements/protocol/packedCommands.ts"
import * as WorkerCommand from "../../../src/internal/workers/workerCommand.ts"
import { crashBusyWorkers } from "../../crashBusyWorkers.ts"
import { command, request } from "../../OneDatabase.ts"
import { clientOf, serve } from "../../route.ts"
import { cluster, endlessIf, reasonOf } from "../../runaway.ts"

interface Node {
  readonly raft: Raft.Raft["Service"]
}

const stuckAlarms = ({ raft }: Node) =>
  Effect.map(raft.status, ({ alarms }) => alarms.filter(({ kind }) => kind === "stuck"))

const answerTo = <A, E>(query: Effect.Effect<A, E>) => eventually("the member answers a query", query, { every: 200 })

const untilStuck = (node: Node) =>
  eventually("the member is stuck", stuckAlarms(node), { until: ({ length }) => length > 0, every: 50 })

const untilUnstuck = (node: Node) =>
  eventually("the member is no longer stuck", stuckAlarms(node), { until: ({ length }) => length === 0, every: 50 })

/** Appends a statement to the log without a trial, and returns the alarm that it causes on every node. */
const poison = Effect.fnUntraced(function*(nodes: ReadonlyArray<Node>, sql: string, ...params: ReadonlyArray<string>) {
  yield* Effect.forkScoped(Effect.exit(nodes[0]!.raft.propose(encodeV2(command(request(sql, ...params))))))
  for (const node of nodes) yield* untilStuck(node)
  const [alarm] = yield* stuckAlarms(nodes[0]!)
  return { message: alarm!.message, index: Number(alarm!.about.split(" ")[1]) }
})

const connect = Effect.fnUntraced(function*({ members, network }: Effect.Success<ReturnType<typeof cluster>>) {
  const transport = yield* Layer.build(Layer.provide(MemoryNetwork.layerTransport, network))
  return yield* Effect.provideContext(Operator.connect({ members, responseTimeout: 20_000 }), transport)
})

it.live(
  "a stuck entry raises an alarm, and can be skipped after all members have restarted",
  () =>
    Effect.gen(function*() {
      const ids = ["n1", "n2", "n3"]
      const nodes = yield* cluster(ids, { statementTimeout: "1 second" })
      const before = yield* Effect.forEach(ids, nodes.start, { concurrency: 3 })
      yield* before[0]!.sql`CREATE TABLE t (n)`
      const { index, message } = yield* poison(before, `INSERT INTO t ${endlessIf("? <> ''")}`, "secret")
      assert.include(message, "INSERT INTO t …")
      assert.notInclude(message, "secret")
      yield* Effect.forEach(before, ({ stop }) => stop, { concurrency: 3 })

      const after = yield* Effect.forEach(ids, nodes.start, { concurrency: 3 })
      const operator = yield* connect(nodes)
      const skip = Effect.flatMap(after[0]!.raft.status, ({ leader = "n1" }) => operator.node(leader).skipEntry!(index))
      yield* eventually("the entry is skipped", skip, { every: 200 })
      for (const node of after) {
        yield* untilUnstuck(node)
        yield* node.sql`INSERT INTO t VALUES (${node.id})`
      }
      for (const { sql } of after) assert.deepStrictEqual((yield* sql`SELECT n FROM t`.values).flat(), ids)
      assert.strictEqual((yield* Effect.flip(skip))._tag, "Busy")
    }).pipe(Effect.scoped)
)

it.live(
  "an entry that crashes the writer repeatedly is stuck: writes fail until it is skipped",
  () =>
    Effect.gen(function*() {
      const nodes = yield* cluster(["n1"], { statementTimeout: "10 minutes" })
      const node = yield* nodes.start("n1")
      yield* node.sql`CREATE TABLE t (n)`
      yield* crashBusyWorkers
      const { index, message } = yield* poison([node], `INSERT INTO t ${endlessIf("1")}`)
      assert.include(message, "crashes SQLite")
      assert.strictEqual(yield* reasonOf(node.sql`INSERT INTO t VALUES (1)`), "LockTimeoutError")
      yield* (yield* connect(nodes)).node("n1").skipEntry!(index)
      assert.deepStrictEqual(yield* node.sql`SELECT n FROM t`, [])
    }).pipe(Effect.scoped)
)

it.live("a member that has finished a skipped entry rebuilds its database", () =>
  Effect.gen(function*() {
    const ids = ["n1", "n2", "n3"]
    const nodes = yield* cluster(ids, { statementTimeout: "1 second" })
    const all = yield* Effect.forEach(ids, nodes.start, { concurrency: 3 })
    yield* all[0]!.sql`CREATE TABLE t (n)`
    for (const { sql } of all) yield* sql`SELECT * FROM t`
    const { leader } = yield* all[0]!.raft.status
    const finisher = all.find(({ id }) => id !== leader)!
    // The statement ends on this member only. No sample covers the file header.
    const file = new DatabaseSync(join(nodes.directory, `${finisher.id}.db`), { timeout: 5000 })
    file.exec("PRAGMA user_version = 1")
    file.close()
    const stuck = all.filter((node) => node !== finisher)
    const { index } = yield* poison(
      stuck,
      `INSERT INTO t ${endlessIf("(SELECT user_version = 0 FROM pragma_user_version)")}`
    )
    const rows = Effect.orElseSucceed(finisher.sql`SELECT n FROM t`.values, () => [])
    assert.deepStrictEqual(yield* rows, [[1]])
    yield* (yield* connect(nodes)).node(leader!).skipEntry!(index)
    yield* untilUnstuck(stuck[0]!)
    yield* stuck[0]!.sql`INSERT INTO t VALUES ('later')`
    yield* eventually("only the later row remains", rows, {
      until: (found) => JSON.stringify(found) === `[["later"]]`,
      every: 50
    })
  }).pipe(Effect.scoped))

it.live("the writes of a remote client fail while an entry is stuck", () =>
  Effect.gen(function*() {
    const nodes = yield* cluster(["n1"], { statementTimeout: "1 second" }, { requestTimeout: 3000 })
    const node = yield* nodes.start("n1")
    const urls = [yield* serve(node.sql)]
    const [used, unused] = yield* Effect.replicateEffect(clientOf({ urls, requestTimeout: 2000 }), 2)
    yield* Effect.retry(used!`CREATE TABLE IF NOT EXISTS t (n)`, { times: 10 })
    yield* poison([node], `INSERT INTO t ${endlessIf("1")}`)
    // The first client has the sequence number of the commit table, and the second requests it.
    const writes = Effect.forEach([used!, unused!], (sql) => reasonOf(sql`INSERT INTO t VALUES (1)`), {
      concurrency: 2
    })
    assert.notInclude(yield* Effect.timeout(writes, "20 seconds"), "no error")
  }).pipe(Effect.scoped))

it.live(
  "a stuck member that gets a snapshot instead of the skip command abandons the entry and restores the snapshot",
  () =>
    Effect.gen(function*() {
      const ids = ["n1", "n2", "n3"]
      const nodes = yield* cluster(ids, { statementTimeout: "1 second" }, { entriesKept: 1 })
      const all = yield* Effect.forEach(ids, nodes.start, { concurrency: 3 })
      yield* all[0]!.sql`CREATE TABLE t (n)`
      const { index } = yield* poison(all, `INSERT INTO t ${endlessIf("1")}`)
      const { leader } = yield* all[0]!.raft.status
      const away = all.find(({ id }) => id !== leader)!
      const others = all.filter((node) => node !== away)
      const operator = yield* connect(nodes)
      const network = Context.get(yield* Layer.build(nodes.network), MemoryNetwork.MemoryNetwork)
      yield* network.isolate(away.id)
      yield* operator.node(leader!).skipEntry!(index)
      for (const node of others) {
        yield* untilUnstuck(node)
        yield* node.sql`INSERT INTO t VALUES (1)`
      }
      for (const { raft } of others) yield* raft.snapshot
      yield* network.heal
      yield* untilUnstuck(away)
      assert.lengthOf(yield* answerTo(away.sql`SELECT n FROM t`), 2)
      yield* away.sql`INSERT INTO t VALUES (2)`
      assert.lengthOf(yield* away.sql`SELECT n FROM t`, 3)
      assert.isEmpty((yield* away.raft.status).alarms)
    }).pipe(Effect.scoped)
)

/** Makes an index on `key` lack the only row of `t`, by creating it as a partial index and dropping the condition. */
const breakIndex = (file: string, key: string): void => {
  const database = new DatabaseSync(file, { defensive: false })
  database.exec(`DROP INDEX i; CREATE INDEX i ON t (${key}) WHERE 0; PRAGMA writable_schema = ON;
    UPDATE sqlite_schema SET sql = 'CREATE INDEX i ON t (${key})' WHERE name = 'i'`)
  database.close()
}

const withBrokenIndex = Effect.fnUntraced(function*(ids: ReadonlyArray<string>, broken = ids, key = "n + 1") {
  const nodes = yield* cluster(ids)
  const start = Effect.forEach(ids, nodes.start, { concurrency: 3 })
  const before = yield* start
  yield* before[0]!.sql.unsafe(`CREATE TABLE t (n); INSERT INTO t VALUES (1); CREATE INDEX i ON t (${key})`)
  for (const { sql } of before) yield* sql`SELECT 1 FROM t`
  yield* Effect.forEach(before, ({ stop }) => stop, { concurrency: 3 })
  for (const id of broken) breakIndex(join(nodes.directory, `${id}.db`), key)
  const all = yield* start
  for (const { sql } of all) yield* sql`SELECT 1`
  const setAside = () => readdirSync(nodes.directory).filter((name) => /-raft-\w+-\d+$/.test(name))
  return { nodes, all, setAside }
})

const deleteRow = "DELETE FROM t WHERE rowid = 1"

it.live.each([...ifComplete({ ids: ["n1"] }), { ids: ["n1", "n2", "n3"] }])(
  "an entry that finds a broken index on all of $ids can be skipped, and REINDEX repairs the index",
  ({ ids }) =>
    Effect.gen(function*() {
      const { all, nodes, setAside } = yield* withBrokenIndex(ids)
      const { raft, sql } = all[0]!
      assert.include((yield* Effect.flip(sql.unsafe(deleteRow))).message, "REINDEX")
      const { index, message } = yield* poison(all, deleteRow)
      assert.match(message, /REINDEX.*DELETE FROM t.*effect-raft skip/)
      const operator = yield* connect(nodes)
      const skip = Effect.flatMap(raft.status, ({ leader = "n1" }) => operator.node(leader).skipEntry!(index))
      yield* eventually("the entry is skipped", skip, { every: 200 })
      for (const node of all) yield* untilUnstuck(node)
      yield* sql`REINDEX`
      assert.lengthOf(yield* sql.unsafe(`${deleteRow} RETURNING n`), 1)
      for (const { sql } of all) assert.isEmpty(yield* sql`SELECT n FROM t`)
      assert.isEmpty(setAside())
    }).pipe(Effect.scoped)
)

it.live.each(["n1", ...ifComplete("n2")])(
  "if only n1 has a broken expression index and %s leads, n1 rebuilds its file by itself",
  (leader) =>
    Effect.gen(function*() {
      const { all, setAside } = yield* withBrokenIndex(["n1", "n2", "n3"], ["n1"])
      const transfer = Effect.firstSuccessOf(all.map(({ raft }) => raft.transfer(leader)))
      yield* eventually(`${leader} leads`, transfer, { every: 50 })
      yield* Effect.forkScoped(Effect.exit(all[1]!.sql.unsafe(deleteRow)))
      yield* eventually("a file is set aside", () => setAside().length > 0, { every: 50 })
      for (const { sql } of all) assert.isEmpty(yield* answerTo(sql`SELECT n FROM t`))
      assert.deepStrictEqual(setAside(), ["n1.db-raft-replaced-1"])
    }).pipe(Effect.scoped)
)

it.live(
  "an entry is stuck if it fails again after a rebuild, even if the integrity check fails",
  () =>
    Effect.gen(function*() {
      const { all, nodes } = yield* withBrokenIndex(["n1"], ["n1"], "n")
      const { raft, stop } = all[0]!
      yield* Effect.exit(raft.propose(encodeV2({ steps: [request(deleteRow)], base: 0, ignoresForeignKeys: false })))
      yield* Effect.andThen(raft.stopped, stop)
      // Stands in for a rebuild that reproduces the broken index.
      const file = join(nodes.directory, "n1.db")
      for (const suffix of ["-wal", "-shm"]) rmSync(file + suffix, { force: true })
      renameSync(`${file}-raft-replaced-1`, file)
      if (existsSync(`${file}-raft-replaced-1-wal`)) renameSync(`${file}-raft-replaced-1-wal`, `${file}-wal`)
      const node = yield* nodes.start("n1")
      const [alarm] = yield* untilStuck(node)
      yield* (yield* connect(nodes)).node("n1").skipEntry!(Number(alarm!.about.split(" ")[1]))
      yield* node.sql`DROP INDEX i`
      assert.lengthOf(yield* node.sql.unsafe(`${deleteRow} RETURNING n`), 1)
    }).pipe(Effect.scoped)
)

it.live("a rebuild from the log skips an entry again if the log itself breaks the index", () =>
  Effect.gen(function*() {
    // SQLite 3.54 keeps this index intact, so the workers run an earlier version.
    const node = Binaries.node(Binaries.nodeVersions.previous)
    const version = execFileSync(node, ["-p", "process.versions.sqlite"], { encoding: "utf8" }).trim()
    using _executable = vi.spyOn(WorkerCommand, "executable").mockReturnValue(node)
    using _version = vi.spyOn(Runtime, "version", "get").mockReturnValue(version)
    const nodes = yield* cluster(["n1"])
    const first = yield* nodes.start("n1")
    yield* first.sql`CREATE TABLE t AS SELECT 1 AS n`
    // Older versions accepted this default. See `sqlite/integrity/inexactDefault.ts`.
    const steps = [request("ALTER TABLE t ADD c REAL DEFAULT 9007199254740993")]
    yield* first.raft.propose(encodeV2({ steps, base: 0, ignoresForeignKeys: false }))
    yield* first.sql.unsafe("CREATE INDEX i ON t (c); UPDATE t SET n = 2")
    const { index } = yield* poison([first], deleteRow)
    yield* (yield* connect(nodes)).node("n1").skipEntry!(index)
    yield* Effect.andThen(first.sql`REINDEX`, first.stop)
    for (const suffix of ["", "-wal", "-shm"]) rmSync(join(nodes.directory, `n1.db${suffix}`), { force: true })
    const { sql } = yield* nodes.start("n1")
    assert.deepStrictEqual(yield* answerTo(sql`SELECT n FROM t`), [{ n: 2 }])
    assert.lengthOf(yield* sql.unsafe(`${deleteRow} RETURNING n`), 1)
  }).pipe(Effect.scoped))

it.live("a skip keeps format version 1 if the upgrade would change a row", () =>
  Effect.gen(function*() {
    const nodes = yield* cluster(["n1"], { statementTimeout: "1 second" })
    const node = yield* nodes.start("n1")
    const propose = (...all: ReadonlyArray<string>) =>
      node.raft.propose(encode(command(...all.map((sql) => request(sql))))).pipe(
        Effect.retry({ while: ({ _tag }) => _tag === "Busy", schedule: Schedule.spaced(10) })
      )
    yield* propose("CREATE TABLE t (d, h AS (unixepoch(d) / 3600))", "INSERT INTO t VALUES ('1970-01-01 00:30')")
    yield* Effect.forkScoped(Effect.exit(propose(`INSERT INTO t ${endlessIf("1")}`)))
    const [alarm] = yield* untilStuck(node)
    yield* (yield* connect(nodes)).node("n1").skipEntry!(Number(alarm!.about.split(" ")[1]))
    assert.deepStrictEqual(yield* answerTo(node.sql`SELECT h FROM t`), [{ h: 0.5 }])
  }).pipe(Effect.scoped))

it("a format upgrade counts as part of its own entry", () => {
  const versions: Array<number> = []
  const database: Database = new Database(new MemoryStore(), {
    onEntry: () => void versions.push(database.format().version)
  })
  database.apply({ terms: [1], indexes: [1], times: [0], ...pack([encodeV2({ kind: "upgrade" })]) })
  assert.strictEqual(versions[0], 1)
})

import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { DatabaseSync } from "node:sqlite"
import { Consistency } from "../../../../src/internal/client/connection/connection.ts"
import { inVirtualTime, makeCluster } from "../versions/mixedCluster.ts"

const insert = "INSERT INTO t VALUES (NULL, digits())"
const values = "SELECT n FROM t ORDER BY id"

it.effect("the majority's result wins, and the other result is not acknowledged", () =>
  inVirtualTime(Effect.gen(function*() {
    const { everywhere, node } = yield* makeCluster({ n1: 15, n2: 15, n3: 17 })
    assert.include((yield* Effect.flip(node("n3").sql.unsafe(insert))).message, "different SQLite versions")
    assert.deepStrictEqual(yield* everywhere(values), [[15], [15], [15]])
  })))

it.effect("two members with different results do not tie", () =>
  inVirtualTime(Effect.gen(function*() {
    const { everywhere, logged, node } = yield* makeCluster({ n1: 15, n2: 17, w: 15 })
    yield* Effect.ignore(node("n1").sql.unsafe(insert))
    const [first, second] = yield* everywhere(values)
    assert.lengthOf(first!, 1)
    assert.deepStrictEqual(first, second)
    assert.isEmpty(logged(/no majority/))
  })))

it.effect("a member and a witness write while the other version is down", () =>
  inVirtualTime(Effect.gen(function*() {
    const { node } = yield* makeCluster({ n1: 17, n2: 15, w: 15 })
    yield* node("n2").stop
    yield* node("n1").sql.unsafe(insert)
    yield* Effect.timeout(node("n1").sql.unsafe(insert), 100)
    assert.deepStrictEqual(yield* node("n1").sql.unsafe(values).values, [[17], [17]])
  })))

it.effect("members that have missed a write cannot outvote the member that acknowledged it", () =>
  inVirtualTime(Effect.gen(function*() {
    const { everywhere, files, node, start } = yield* makeCluster({ n1: 15, n2: 15, n3: 15 })
    const ids = ["n1", "n2", "n3"]
    yield* node("n1")
      .sql`INSERT INTO t WITH c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT 5000) SELECT i, 0 FROM c`
    yield* Effect.sleep(1000)
    for (const id of ids) yield* node(id).stop
    const before = new Map(files)
    for (const id of ids) yield* start(id, 15)
    yield* node("n1").sql`UPDATE t SET n = digits() WHERE id = 2500`
    for (const id of ids) yield* node(id).stop
    for (const id of ["n2", "n3"]) files.set(id, before.get(id)!)
    for (const id of ids) yield* start(id, 17)
    assert.deepStrictEqual(yield* everywhere("SELECT sum(n) FROM t"), [[15], [15], [15]])
  })))

it.effect.each([false, true])(
  "a rebuild and a new member start from the snapshot after a change (shared: %s)",
  (isShared) =>
    inVirtualTime(Effect.gen(function*() {
      const { everywhere, files, node, start } = yield* makeCluster({ n1: 15 }, { isShared })
      yield* node("n1").sql.unsafe(insert)
      yield* node("n1").stop
      yield* (yield* start("n1", 17)).sql.unsafe(insert)
      yield* Effect.delay(node("n1").stop, 3000)
      files.clear()
      const { raft } = yield* start("n1", 17)
      assert.deepStrictEqual(yield* everywhere(values), [[15, 17]])
      yield* start("n2", 17)
      yield* raft.addLearner({ id: "n2", address: "n2" })
      assert.deepStrictEqual(yield* everywhere(values), [[15, 17], [15, 17]])
    }))
)

it.effect("a sole member refuses to rebuild with another version, and its advice works", () =>
  inVirtualTime(Effect.gen(function*() {
    const { everywhere, files, node, start } = yield* makeCluster({ n1: 15 })
    yield* node("n1").sql.unsafe(insert)
    yield* node("n1").stop
    files.clear()
    // The second start finds the file that the first one has begun.
    for (const _ of [1, 2]) {
      const { sql, stop } = yield* start("n1", 17)
      assert.match(
        (yield* Effect.flip(sql.unsafe(values))).message,
        /SQLite version 3.15.*start this node with Node 15/
      )
      yield* stop
    }
    const { raft, sql, stop } = yield* start("n1", 15)
    yield* Effect.all([sql.unsafe(values), Effect.sleep(3000), raft.snapshot, stop])
    files.clear()
    yield* start("n1", 17)
    assert.deepStrictEqual(yield* everywhere(values), [[15]])
  })))

it.effect("a sole member whose file lacks the last transaction does not drop it as a conflict", () =>
  inVirtualTime(Effect.gen(function*() {
    const { files, node, start } = yield* makeCluster({ n1: 15 })
    yield* node("n1").stop
    const before = files.get("n1")!
    const { sql, stop } = yield* start("n1", 15)
    const order = sql.withTransaction(Effect.all([sql`SELECT digits()`, sql`INSERT INTO t VALUES (NULL, 0)`]))
    yield* Effect.andThen(Effect.all([order, order], { concurrency: 2 }), stop)
    files.set("n1", before)
    const { message } = yield* Effect.flip((yield* start("n1", 17)).sql.unsafe(values))
    assert.include(message, "start this node with Node 15")
    yield* node("n1").stop
    assert.lengthOf(yield* (yield* start("n1", 15)).sql.unsafe(values), 2)
  })))

it.effect.each([
  "CREATE TABLE u AS SELECT digits() AS n",
  "CREATE TABLE u (n); CREATE TRIGGER copy AFTER INSERT ON t BEGIN INSERT INTO u VALUES (digits()); END; INSERT INTO t VALUES (1, 0)",
  "CREATE TABLE v (n); INSERT INTO v VALUES (digits()); ALTER TABLE v RENAME TO u",
  "CREATE TABLE u (n); SAVEPOINT s; INSERT INTO u VALUES (0); ROLLBACK TO s; INSERT INTO u VALUES (digits())"
])("a differing row is found before the reply: %s", (script) =>
  inVirtualTime(Effect.gen(function*() {
    const { everywhere, node } = yield* makeCluster({ n1: 15, n2: 15, n3: 17 })
    assert.include((yield* Effect.flip(node("n3").sql.unsafe(script))).message, "different SQLite versions")
    assert.deepStrictEqual(yield* everywhere("SELECT n FROM u"), [[15], [15], [15]])
  })))

/** A start would set such a file aside, which the stores of these members do not do. */
const isMarkedForDiscard = (file: Uint8Array): boolean => {
  using database = new DatabaseSync(":memory:")
  database.deserialize(file)
  return database.prepare("SELECT 1 FROM effect_raft WHERE log < 0").get() !== undefined
}

/** Stops the members after an acknowledged write, and gives those in `behind` a file without it. */
const loseLastWrite = Effect.fnUntraced(
  function*(ids: ReadonlyArray<string>, behind: ReadonlyArray<string>, delay = 0, write = insert) {
    const cluster = yield* makeCluster(Object.fromEntries(ids.map((id) => [id, 15])), { delay })
    const { files, node, start } = cluster
    const full = ids.filter((id) => id !== "w")
    const stopAll = Effect.delay(Effect.forEach(full, (id) => Effect.suspend(() => node(id).stop)), 1000)
    yield* stopAll
    const before = new Map(files)
    for (const id of full) yield* start(id, 15)
    yield* Effect.andThen(node("n1").sql.unsafe(write), stopAll)
    for (const id of behind) files.set(id, before.get(id)!)
    return cluster
  }
)

it.effect.each([{ ids: ["n1"] }, { ids: ["n1", "n2", "n3"] }])(
  "a write that every file lacks waits for the version that acknowledged it: %j",
  ({ ids }) =>
    inVirtualTime(Effect.gen(function*() {
      const { everywhere, logged, node, start } = yield* loseLastWrite(ids, ids)
      for (const id of ids) yield* start(id, 17)
      yield* Effect.sleep("20 seconds")
      yield* Effect.flip(node("n1").sql.unsafe(values))
      assert.isNotEmpty(logged(/^n1: .*tart this node with Node 15/))
      yield* Effect.andThen(node("n1").stop, start("n1", 15))
      yield* Effect.sleep("1 minute")
      assert.deepStrictEqual(yield* everywhere(values), ids.map(() => [15]))
    }))
)

it.effect.each([
  { ids: ["n1"], hasFiles: true },
  { ids: ["n1"], hasFiles: false },
  { ids: ["n1", "n2", "n3"], hasFiles: true },
  { ids: ["n1", "n2", "n3"], hasFiles: false }
])(
  "a plain write that every file lacks is replayed without a setting or a warning: %j",
  ({ hasFiles, ids }) =>
    inVirtualTime(Effect.gen(function*() {
      const { everywhere, files, logged, node, start } = yield* loseLastWrite(
        ids,
        ids,
        0,
        "INSERT INTO t VALUES (1, 7)"
      )
      if (!hasFiles) files.clear()
      for (const id of ids) yield* start(id, 17)
      yield* Effect.delay(node("n1").sql.unsafe(insert), "5 seconds")
      assert.deepStrictEqual(yield* everywhere(values), ids.map(() => [7, 17]))
      assert.isEmpty(logged(/may differ|RAFT_ACCEPT_REPLAY|rebuil/))
    }))
)

it.effect.each([{ ids: ["n1"] }, { ids: ["n1", "n2", "n3"] }])(
  "acceptReplay recomputes only the entries that the refusal names: %j",
  ({ ids }) =>
    inVirtualTime(Effect.gen(function*() {
      const { everywhere, files, logged, node, start } = yield* makeCluster(
        Object.fromEntries(ids.map((id) => [id, 15]))
      )
      const stopAll = Effect.delay(Effect.forEach(ids, (id) => Effect.suspend(() => node(id).stop)), 1000)
      yield* Effect.andThen(node("n1").sql.unsafe(insert), stopAll)
      const before = new Map(files)
      for (const id of ids) yield* start(id, 15)
      yield* Effect.all([node("n1").sql`INSERT INTO t VALUES (NULL, 7)`, node("n1").sql.unsafe(insert), stopAll])
      for (const [id, file] of before) files.set(id, file)
      for (const id of ids) yield* start(id, 17)
      yield* Effect.sleep("20 seconds")
      const [, offer, first] = /RAFT_ACCEPT_REPLAY=(\d+) .* entr\w+ (\d+)/.exec(logged(/^n1: .*ACCEPT/)[0]!)!
      yield* node("n1").stop
      assert.isFalse(isMarkedForDiscard(files.get("n1")!))
      yield* start("n1", 17, Number(first) - 1)
      yield* Effect.flip(Effect.delay(node("n1").sql.unsafe(values), "20 seconds"))
      yield* Effect.all([node("n1").stop, start("n1", 17, Number(offer)), Effect.sleep("1 minute")])
      assert.deepStrictEqual(yield* everywhere(values), ids.map(() => [15, 7, 17]))
      assert.lengthOf(logged(/Values may differ/), 1)
    }))
)

it.effect("acceptReplay overrides a logged vote that no running version can win", () =>
  inVirtualTime(Effect.gen(function*() {
    const { files, logged, node, start } = yield* makeCluster({ n1: 15, n2: 15, n3: 16 })
    yield* Effect.all([Effect.delay(node("n3").stop, 3000), node("n1").sql.unsafe(insert)])
    yield* Effect.delay(Effect.all([node("n1").stop, node("n2").stop]), 1000)
    files.clear()
    yield* Effect.all([start("n1", 17), start("n2", 17), Effect.sleep("5 seconds")])
    const [, offer] = /cluster keeps the result.*RAFT_ACCEPT_REPLAY=(\d+)/.exec(logged(/^n1: .*ACCEPT/)[0]!)!
    yield* Effect.all([node("n1").stop, start("n1", 17, Number(offer)), Effect.sleep("10 seconds")])
    assert.deepStrictEqual(yield* node("n1").sql.unsafe(values).values, [[17]])
  })))

it.effect("a member that lacks a write waits for the member that acknowledged it", () =>
  inVirtualTime(Effect.gen(function*() {
    const { everywhere, logged, node, start } = yield* loseLastWrite(["n1", "n2", "w"], ["n2"])
    yield* Effect.andThen(start("n2", 17), Effect.sleep("20 seconds"))
    yield* Effect.flip(node("n2").sql.unsafe(values))
    assert.isNotEmpty(logged(/^n2: .*tart this node with Node 15/))
    yield* start("n1", 17)
    assert.deepStrictEqual(yield* everywhere(values), [[15], [15]])
  })))

it.effect("the first upgraded member applies a write that it has missed, without copying a database", () =>
  inVirtualTime(Effect.gen(function*() {
    const { everywhere, logged, node, start } = yield* makeCluster({ n1: 15, n2: 15, n3: 15 })
    yield* Effect.all([Effect.delay(node("n3").stop, 1000), node("n1").sql`INSERT INTO t VALUES (1, 7)`])
    yield* start("n3", 17)
    assert.deepStrictEqual(yield* everywhere(values), [[7], [7], [7]])
    assert.isEmpty(logged(/rebuil/))
  })))

it.effect("an upgraded member without a file copies a database, although others run the log's version", () =>
  inVirtualTime(Effect.gen(function*() {
    const { everywhere, files, logged, node, start } = yield* makeCluster({ n1: 15, n2: 15, n3: 15 })
    yield* Effect.all([node("n1").sql.unsafe(insert), Effect.delay(node("n3").stop, 1000)])
    files.delete("n3")
    yield* start("n3", 17)
    assert.deepStrictEqual(yield* everywhere(values), [[15], [15], [15]])
    assert.isNotEmpty(logged(/^n3: .*it was written with SQLite version 3.15/))
  })))

it.effect("a member that has recomputed a write does not make its result the cluster's", () =>
  inVirtualTime(Effect.gen(function*() {
    // The network's delay keeps n2 from copying the database of n1 before n1 stops.
    const { everywhere, logged, node, start } = yield* loseLastWrite(["n1", "n2", "w"], ["n2"], 10)
    yield* start("n1", 15)
    const { sql } = yield* start("n2", 17)
    const stale = Effect.provideService(sql.unsafe(values), Consistency, { consistency: "stale" })
    yield* Effect.repeat(Effect.delay(stale, 1), { until: (rows) => rows.length > 0 })
    yield* Effect.andThen(node("n1").stop, Effect.sleep("20 seconds"))
    // Whether the member serves queries depends on whether the first verdict has preceded the stop.
    yield* Effect.flip(sql`DELETE FROM t WHERE 0`)
    assert.isNotEmpty(logged(/Start every member that is down/))
    yield* start("n1", 17)
    assert.deepStrictEqual(yield* everywhere(values), [[15], [15]])
  })))

it.effect("transactions that only read differently formatted text commit on all members, and stay serializable", () =>
  inVirtualTime(Effect.gen(function*() {
    const { everywhere, logged, node } = yield* makeCluster({ n1: 15, n2: 15, n3: 17 })
    const count = Effect.fnUntraced(function*(id: string) {
      const { sql } = node(id)
      yield* sql.withTransaction(Effect.flatMap(
        sql`SELECT json_array(count(*), digits()) FROM t`.values,
        (rows) => sql`INSERT INTO t VALUES (NULL, ${JSON.parse(String(rows[0]![0]))[0]})`
      ))
    })
    yield* node("n1").sql`CREATE TABLE visits (n)`
    const visit = Effect.delay(node("n2").sql`INSERT INTO visits VALUES (0)`, 5)
    yield* Effect.forkChild(Effect.replicateEffect(visit, 50))
    const numbers = Array.from({ length: 24 }, (_, at) => at)
    yield* Effect.forEach(numbers, (at) => count(`n${1 + at % 3}`), { concurrency: 16 })
    assert.deepStrictEqual(yield* everywhere(values), [numbers, numbers, numbers])
    assert.isEmpty(logged(/rebuilt/))
  })))

it.effect("writes do not wait for the vote of a member that has shut down", () =>
  inVirtualTime(Effect.gen(function*() {
    const { node } = yield* makeCluster({ n1: 17, n2: 15, w: 15 })
    yield* node("n1").sql`DELETE FROM t`
    yield* Effect.delay(node("n2").stop, 3000)
    yield* Effect.timeout(node("n1").sql.unsafe(insert), 100)
    assert.deepStrictEqual(yield* node("n1").sql.unsafe(values).values, [[17]])
  })))

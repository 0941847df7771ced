/** Tables at the largest row ID, where SQLite reports a full disk or picks row IDs at random. */
import { assert, describe, it } from "@effect/vitest"
import { largestRowId } from "../src/internal/database/catalog.ts"
import { command, OneDatabase, request, summarize } from "./OneDatabase.ts"

describe.each([1, 2] as const)("at format version %i, an exhausted AUTOINCREMENT is the caller's error", (version) => {
  const next = request("INSERT INTO t VALUES (NULL)")
  it.each([
    ["an insert in the same batch", [request("INSERT INTO t VALUES (?)", largestRowId), next]],
    ["an update of the key", [next, request("UPDATE t SET id = ?", largestRowId), next]],
    ["an update of the counter", [next, request("UPDATE sqlite_sequence SET seq = ?", largestRowId), next]],
    ["a parameter of the same statement", [request("INSERT INTO t VALUES (?), (5), (NULL)", largestRowId)]],
    ["a literal of the same statement", [request(`INSERT INTO t VALUES (${largestRowId}), (5), (NULL)`)]]
  ])("after %s", (_, steps) => {
    const one = new OneDatabase(undefined, version)
    one.run("CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT)")
    assert.include(summarize(one.apply(command(...steps))[0]), "maximum row id")
    assert.include(summarize(one.apply(...steps.map((step) => command(step))).at(-1)), "maximum row id")
  })
})

it.each([
  "REPLACE INTO t (n) VALUES (1)",
  "INSERT INTO t (n) VALUES (2)",
  "INSERT INTO t (n) VALUES (2), (1)",
  "INSERT INTO t (n) VALUES (2) RETURNING id"
])("a transaction sees no random row ID after %s", (sql) => {
  const run = () => {
    const one = new OneDatabase(undefined, 2)
    one.run("CREATE TABLE t (id INTEGER PRIMARY KEY, n UNIQUE)", `INSERT INTO t VALUES (${largestRowId}, 1)`)
    const { execute } = one.begin()
    return [execute(sql), execute("SELECT quote(id), quote(last_insert_rowid()) FROM t")]
  }
  assert.deepStrictEqual(run(), run())
})

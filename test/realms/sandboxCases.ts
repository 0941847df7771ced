/**
 * The cases for a test runner that gives each test file its own globals. Node's modules stay outside that sandbox, so
 * their errors, objects and arrays are not instances of the file's classes. `sandbox.ts` copies this file into an
 * application, so it imports only installed packages.
 */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import { Effect, Layer, Logger, Schema } from "effect"
import { Raft, Replicated } from "effect-raft"
import { SqlClient } from "effect/sql"
import assert from "node:assert/strict"
import { readFileSync } from "node:fs"

class Tally extends Replicated.Service<Tally>()("app/Tally", {
  state: Schema.Struct({ amounts: Schema.Array(Schema.Struct({ amount: Schema.Int })) }),
  commands: { Add: Replicated.command({ payload: { amount: Schema.Int }, success: Schema.Int }) },
  queries: {}
}) {
  static readonly layer = Tally.toLayer(
    { amounts: [] },
    {
      Add: (state, { amount }) => {
        if (amount < 0) throw new Error("a negative amount")
        // `structuredClone` returns objects of Node's realm.
        const next = structuredClone({ amounts: [...state.amounts, { amount }] })
        return [next, next.amounts.reduce((sum, each) => sum + each.amount, 0)]
      }
    }
  )
}

const run = <E>(effect: Effect.Effect<unknown, E>) => Effect.runPromise(Effect.provide(effect, Logger.layer([])))

const snapshot = Raft.Raft.use((raft) => raft.snapshot)

/** Adds 1 before and after a failing command. The second addition is only in the log. */
const useTally = Effect.fnUntraced(function*(before: number) {
  const tally = yield* Tally
  assert.equal(yield* tally.Add({ amount: 1 }), before + 1)
  yield* snapshot
  assert.match(String(yield* Effect.exit(tally.Add({ amount: -1 }))), /a negative amount/)
  assert.equal(yield* tally.Add({ amount: 1 }), before + 2)
})

const failingStatements = [
  ["INSERT INTO files (id) VALUES (1)", "ConstraintError", /UNIQUE constraint failed/],
  ["INSERT INTO missing VALUES (1)", "UnknownError", /no such table/],
  ["SELECT FROM", "UnknownError", /syntax error/]
] as const

/** Inserts a row before and after the failing statements. The second row is only in the log. */
const useSql = Effect.fnUntraced(function*(before: number) {
  const sql = yield* SqlClient.SqlClient
  const bytes = Buffer.from("content")
  yield* sql`CREATE TABLE IF NOT EXISTS files (id INTEGER PRIMARY KEY, bytes BLOB)`
  yield* sql`INSERT INTO files (bytes) VALUES (${bytes})`
  yield* snapshot
  for (const [text, tag, message] of failingStatements) {
    for (const statement of [sql.unsafe(text), sql.withTransaction(sql.unsafe(text))]) {
      const { reason } = yield* Effect.flip(statement)
      assert.match(reason.message, message)
      assert.equal(reason._tag, tag)
    }
  }
  yield* sql.withTransaction(sql.unsafe("INSERT INTO files (bytes) VALUES (:bytes)", [structuredClone({ bytes })]))
  const rows = yield* sql<{ bytes: Uint8Array }>`SELECT bytes FROM files`
  assert.equal(rows.length, before + 2)
  for (const row of rows) assert.ok(bytes.equals(row.bytes))
})

/** The layers of a node in production, with a free port. */
const production = (directory: string) =>
  Layer.provideMerge(
    Layer.merge(RaftNode.layerFiles, RaftNode.layerTcp({ listen: "127.0.0.1:0" })),
    RaftNode.layerSettings({ directory, exitOnFatal: false })
  )

const typedNode = RaftNode.serve([Tally.layer])
const sqlNode = RaftNode.serve([Sql.service()])

export const cases: Readonly<Record<string, () => Promise<unknown>>> = {
  "Node's errors are not instances of the sandbox's Error": async () =>
    assert.throws(() => readFileSync("missing"), (error) => !(error instanceof Error)),

  "a typed node in memory survives a failing command": () =>
    run(Effect.provide(useTally(0), Layer.provide(typedNode, RaftNode.layerTest))),

  "a typed node on files survives a failing command, and restarts": async () => {
    const node = Layer.provide(typedNode, production("data/typed"))
    for (const before of [0, 2]) await run(Effect.provide(useTally(before), node))
  },

  "a SQL node in memory survives failing statements": () =>
    run(Effect.provide(useSql(0), Layer.provide(sqlNode, RaftNode.layerTest))),

  "a SQL node on files survives failing statements, and restarts": async () => {
    const node = Layer.provide(sqlNode, production("data/sql"))
    for (const before of [0, 2]) await run(Effect.provide(useSql(before), node))
  },

  "an HTTP client reports that a refused command was not sent": async () => {
    const client = Replicated.clientHttp([Tally], {
      urls: [`http://127.0.0.1:${process.env["CLOSED_PORT"]}/raft`],
      requestTimeout: 200
    })
    const add = Tally.use((tally) => Effect.flip(tally.Add({ amount: 1 })))
    await run(Effect.provide(Effect.map(add, (error) => assert.equal(error._tag, "NotLeader")), client))
  }
}

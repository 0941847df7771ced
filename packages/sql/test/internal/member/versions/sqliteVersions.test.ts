/** Members with different SQLite versions, as during a rolling upgrade of Node. */
import * as Sql from "@effect-raft/sql"
import { TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { Raft } from "effect-raft"
import * as SqliteVersions from "../../../../src/internal/member/versions/sqliteVersions.ts"
import { runtime } from "../../../../src/internal/sqlite/versions/runtime.ts"
import { command, request } from "../../../OneDatabase.ts"

/** Sends statements from a node whose peer runs this SQLite version, and returns the warnings. */
const warningsOf = Effect.fnUntraced(function*(version: string | undefined, statements: ReadonlyArray<string>) {
  const lines: Array<string> = []
  const logger = Logger.make(({ logLevel, message }) => void lines.push(`${logLevel} ${message}`))
  const attributes: Readonly<Record<string, string>> = version === undefined
    ? {}
    : { [SqliteVersions.attribute]: version }
  const warn = SqliteVersions.make({ peers: Effect.succeed([{ id: "n2", incarnation: 1, attributes }]) })
  const sending = Effect.forEach(statements, (sql) => warn(command(request(sql))), { discard: true })
  yield* Effect.provide(sending, Logger.layer([logger]))
  return lines
})

const unordered = "INSERT INTO t SELECT n FROM s LIMIT 3"

it.effect("an order-dependent write logs one warning while versions differ", () =>
  Effect.gen(function*() {
    const warnings = yield* warningsOf("3.50.4", [unordered, unordered, "CREATE TABLE u AS SELECT n FROM s"])
    assert.lengthOf(warnings, 2)
    const [older, newer] = ["3.50.4", runtime.sqlite].sort()
    assert.include(warnings[0], `Warn members run SQLite ${older} and ${newer}`)
    assert.include(warnings[0], `Add ORDER BY to: ${unordered}`)
    assert.include(warnings[1], "CREATE TABLE u")
  }))

it.effect.each<[string, string | undefined, string]>([
  ["all members have the same version", runtime.sqlite, unordered],
  ["the peers report no version", undefined, unordered],
  ["the statement has ORDER BY", "3.50.4", "INSERT INTO t SELECT n FROM s ORDER BY n LIMIT 3"],
  ["the order is irrelevant", "3.50.4", "UPDATE t SET n = (SELECT max(n) FROM s)"],
  ["the statement is a read", "3.50.4", "SELECT n FROM s LIMIT 3"]
])(
  "there is no warning if %s",
  ([, version, sql]) => Effect.map(warningsOf(version, [sql]), (warnings) => assert.deepStrictEqual(warnings, []))
)

it.effect("members exchange their SQLite versions", () =>
  TestCluster.scenario(
    (options: Raft.Options) => Sql.layer({ ...options, file: ":memory:", attributes: { zone: "a" } }),
    (cluster) =>
      Effect.gen(function*() {
        const peers = yield* cluster.leader.run(Effect.flatMap(Raft.Raft, ({ peers }) => peers))
        const attributes = {
          zone: "a",
          [SqliteVersions.attribute]: runtime.sqlite,
          "sql-format": "4",
          "sql-vacuum": "1",
          "sql-verify-range": "1",
          "sql-compare": "1",
          "sql-pages": "1"
        }
        assert.deepStrictEqual(peers.map((peer) => peer.attributes), [attributes, attributes])
      })
  ))

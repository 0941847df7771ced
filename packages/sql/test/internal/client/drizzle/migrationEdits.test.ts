/** Edits of applied migrations, over a series of deploys. */
import { RaftNode } from "@effect-raft/node"
import * as Sql from "@effect-raft/sql"
import { assert, describe, it, layer } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { SqlClient } from "effect/sql"
import { hash } from "node:crypto"
import { mkdirSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { digestOf } from "../../../../src/internal/client/drizzle/migrationScript.ts"
import { migrateJournal, migrateSubfolders } from "../../../../src/internal/client/drizzle/migrator.ts"

/** The text of each file, by its time from 1 to 9. */
interface Files {
  readonly [time: number]: string | Buffer
}

const layouts = [{
  name: "a journal",
  run: migrateJournal,
  pathOf: (time: string) => `${time}_step.sql`,
  others: (times: ReadonlyArray<string>) => ({
    "meta/_journal.json": JSON.stringify({ entries: times.map((when) => ({ when, tag: `${when}_step` })) })
  })
}, {
  name: "subfolders",
  run: migrateSubfolders,
  pathOf: (time: string) => `2026010100000${time}_step/migration.sql`,
  others: () => ({})
}]

const query = (text: string) => SqlClient.SqlClient.use((sql) => sql.unsafe(text).values)

const create = "CREATE TABLE log (step);"
const add = (steps: string) => [...steps].map((step) => `INSERT INTO log VALUES ('${step}');`).join("\n")
const [a, b, c] = [add("a"), add("b"), add("c")]
const empty = "-- Custom SQL migration file, put your code below! --"
const table = "CREATE TABLE other (x, y);"
const index = "CREATE UNIQUE INDEX IF NOT EXISTS steps ON log (step);"
const column = "ALTER TABLE log ADD note;"
const rebuild = (columns: string) =>
  `CREATE TABLE __new_log (${columns}); DROP TABLE log; ALTER TABLE __new_log RENAME TO log;`

/** A deploy that starts, one that is refused, or SQL. `accept` runs the `INSERT` of the last refusal. */
type Step = Files | readonly [files: Files, refusal: RegExp] | string

const edited = (time: number) => new RegExp(`^\\S*${time}_step\\S* has other statements`)
const withoutDigests = "DROP TABLE __drizzle_migrations_digests"

const histories: ReadonlyArray<readonly [name: string, log: string, ...steps: Array<Step>]> = [
  ["an appended statement", "a", { 1: create, 2: a }, [{ 1: create, 2: a + b, 3: c }, edited(2)]],
  ["a removed statement", "ab", { 1: create, 2: a + b }, [{ 1: create, 2: a }, edited(2)]],
  ["another case in a string", "a", { 1: create, 2: a }, [{ 1: create, 2: add("A") }, edited(2)]],
  [
    "another layout",
    "abc",
    { 1: create, 2: a + b },
    {
      1: "\ufeff-- Log\r\ncreate table log (\r\n  step /* any */\r\n)\r\n",
      2: `${a.slice(0, -1)}--> statement-breakpoint\n${b};`,
      3: c
    }
  ],
  [
    "CRLF in a string",
    "\n",
    { 1: create, 2: add("\n") },
    { 1: create, 2: `-- One\n${add("\n")}`.replaceAll("\n", "\r\n") }
  ],
  ["another encoding", "é", { 1: create, 2: add("é") }, [{ 1: create, 2: Buffer.from(add("é"), "latin1") }, /UTF-8$/]],
  [
    "a filled file and a rollback",
    "bac",
    { 1: create, 2: empty, 3: b },
    { 1: create, 2: a, 3: b, 4: c },
    { 1: create, 2: empty, 3: b },
    { 1: create, 2: a, 3: b, 4: c },
    [{ 1: create, 2: a + a, 3: b, 4: c }, edited(2)]
  ],
  ["a file filled with CR", "", { 1: create, 2: empty }, [{ 1: create, 2: `${empty}\r${a}` }, /LF or CRLF$/]],
  ["a filled rebuild", "a", { 1: create, 2: "", 3: a }, [
    { 1: create, 2: `DROP TABLE log; ${create}`, 3: a },
    edited(2)
  ]],
  ["a filled file beside a removed one", "a", { 1: create, 2: a, 3: "" }, [{ 1: create, 3: b }, edited(3)]],
  [
    "accepted edits and a rollback",
    "ab",
    { 1: create, 2: a, 3: "", 4: b },
    [{ 1: create, 2: c, 3: "", 4: c + c }, /2_step.*4_step\S* has other/],
    "accept",
    { 1: create, 2: a, 3: "", 4: b },
    [{ 1: create, 2: b, 3: "", 4: b }, edited(2)],
    { 1: create, 2: c, 3: "", 4: c + c },
    { 1: create, 2: `-- Accepted\n${c}`, 3: "", 4: c + c },
    { 1: create, 2: `-- Original\n${a}`, 3: "", 4: b }
  ],
  [
    "a squash, a rollback and an edit",
    "abc",
    { 1: create, 2: a, 3: b },
    { 3: create + a + b, 4: c },
    { 1: create, 2: a, 3: b },
    { 3: create + a + b, 4: c },
    [{ 3: create + a + b + b, 4: c }, edited(3)]
  ],
  ["a squash into the first file", "ab", { 1: create, 2: a, 3: b }, { 1: create + a + b }],
  ["a squash into an earlier file", "abc", { 1: create, 2: a, 3: b, 4: c }, { 1: create, 2: a + b, 4: c }],
  ["a squash into an empty file", "a", { 1: create, 2: a, 3: empty }, { 3: create + a }],
  ["a squash of a merge", "ba", { 1: create, 3: b }, { 1: create, 2: a, 3: b }, { 1: create, 2: b + a }],
  ["an edit beside a removed empty file", "a", { 1: create, 2: empty, 3: a }, [{ 1: create, 3: a + b }, edited(3)]],
  ["a new table in place of a file", "a", { 1: create, 2: a }, [{ 1: create + table }, edited(1)]],
  [
    "additions to a squash",
    "ab",
    { 1: create, 2: a, 3: b },
    [{ 1: create, 3: b + table }, edited(3)],
    [{ 3: create + a + b + index }, edited(3)],
    [{ 3: create + a + b + column }, edited(3)],
    [{ 3: "CREATE TABLE log (step, note)" }, edited(3)],
    [{ 3: create + rebuild("step, note") }, edited(3)],
    [{ 3: `${create} DROP TABLE IF EXISTS other; ${table}` }, edited(3)],
    [{ 3: create + a + b + table, 4: "DROP TABLE other" }, edited(3)],
    "accept",
    { 3: create + a + b + table }
  ],
  [
    "a regenerated squash",
    "",
    { 1: create, 2: column + index, 3: "ALTER TABLE log ADD É AS (1)" },
    { 3: `CREATE TABLE "Log" (step DEFAULT (max(1, 2)), \`Note\`, É AS (1), CHECK (1), UNIQUE (step, note));${index}` }
  ],
  ...[
    [table, "DROP TABLE other"],
    [table, "ALTER TABLE other RENAME TO renamed"],
    [table, "ALTER TABLE other DROP COLUMN x; ALTER TABLE other RENAME y TO z"],
    [index, "DROP INDEX IF EXISTS main.steps"],
    [index + column, rebuild("step")],
    ["CREATE TEMP TABLE t (x); CREATE INDEX i ON t (x);", "CREATE TABLE IF NOT EXISTS log (unused)"]
  ].flatMap(([first = "", second = ""]): typeof histories => [
    [`a squash with ${second}`, "", { 1: create, 2: first, 3: second }, { 3: create + first + second }],
    [`a squash before ${second}`, "", { 1: create, 2: first, 3: second }, { 2: create + first, 3: second }]
  ]),
  [
    "a squash that ends in an empty file, and an edit",
    "a",
    { 1: create, 2: a, 3: empty },
    { 1: create, 3: a },
    [{ 1: create, 3: a + b }, edited(3)]
  ],
  ["a squash with an empty file's comment", "a", { 1: create, 2: a, 3: "", 4: empty }, { 1: create, 4: a + empty }],
  ["a squash that starts with an empty file", "a", { 1: create, 2: empty, 3: a }, { 1: create, 2: a }],
  ["a file filled like its neighbour", "aa", { 1: create, 2: a, 3: empty }, { 1: create, 2: a, 3: a }],
  ["a filled file beside a removed empty one", "a", { 1: create, 2: "", 3: empty }, { 1: create, 3: a }],
  ["an edit beside a squash", "ab", { 1: create, 2: a, 3: b }, [{ 1: create + c, 3: a + b }, edited(1)]],
  ["an edit with a rollback", "ab", { 1: create, 2: a, 3: b }, [{ 1: create, 2: c }, edited(2)]],
  ["an edit after a rollback", "a", { 1: create, 2: a }, { 1: create }, [{ 1: create + b }, edited(1)]],
  [
    "records without digests",
    "ac",
    { 1: create, 2: a, 3: empty, 4: empty },
    withoutDigests,
    { 1: create, 2: a + a, 3: b, 4: empty },
    { 1: create, 2: a + a, 3: b, 4: c },
    [{ 1: create, 2: b, 3: b, 4: c }, edited(2)],
    [{ 1: create + a, 2: a + a, 3: b, 4: c }, edited(1)]
  ],
  [
    "a reset of Drizzle's table",
    "b",
    { 1: create, 2: a },
    "DROP TABLE log; DROP TABLE __drizzle_migrations",
    { 1: create, 2: b },
    [{ 1: create, 2: a }, edited(2)]
  ]
]

layer(RaftNode.layerMemory([Sql.service()]))("an applied migration", (it) => {
  for (const { name: layout, others, pathOf, run } of layouts) {
    const deploy = Effect.fnUntraced(function*(files: Files) {
      const migrationsFolder = yield* temporaryDirectory
      const scripts = Object.entries(files).map(([time, text]) => [pathOf(time), text] as const)
      for (const [path, content] of [...scripts, ...Object.entries<string>(others(Object.keys(files)))]) {
        mkdirSync(dirname(join(migrationsFolder, path)), { recursive: true })
        writeFileSync(join(migrationsFolder, path), content)
      }
      yield* Effect.provide(run({ migrationsFolder }), Logger.layer([]))
    })

    for (const [name, log, ...steps] of histories) {
      it.effect(`in ${layout} runs once or stops the start after ${name}`, () =>
        Effect.gen(function*() {
          for (const each of ["log", "other", "renamed", "__drizzle_migrations", "__drizzle_migrations_digests"]) {
            yield* query(`DROP TABLE IF EXISTS ${each}`)
          }
          let message = ""
          for (const step of steps) {
            if (step === "accept") yield* query(/run: (INSERT .*)\.$/.exec(message)?.[1] ?? message)
            else if (typeof step === "string") yield* query(step)
            else if ("length" in step) {
              message = (yield* Effect.flip(deploy(step[0]))).message
              assert.match(message, step[1])
            } else yield* deploy(step)
          }
          assert.strictEqual((yield* query("SELECT step FROM log")).join(""), log)
        }))
    }
  }
})

describe("the digest of a file", () => {
  it("has the value that databases store", () => {
    const tokens = `["insert","into","\`Log\`","values","(","'É\\n'",",","1",".","5",")"]["select","É"]`
    assert.strictEqual(digestOf("INSERT INTO `Log` VALUES ('É\r\n', 1.5); SELECT É"), hash("sha256", tokens))
  })
})

/** FTS5 tables with the `content` option behave as in plain SQLite, whatever else a member's connection has run. */
import { assert, it } from "@effect/vitest"
import { DatabaseSync } from "node:sqlite"
import { sampleOf } from "../../../../../../../test/fixtures/completeRun.ts"
import * as Seeds from "../../../../../../../test/fixtures/Seeds.ts"
import type { Result } from "../../../../../src/internal/sqlite/database/committedBatch.ts"
import { findCorruption } from "../../../../../src/internal/sqlite/integrity/integrity.ts"
import { errcodeOf } from "../../../../../src/internal/statements/errcode.ts"
import { Attachment } from "../../../../../src/internal/statements/protocol/attachment.ts"
import type { Command } from "../../../../../src/internal/statements/protocol/statement.ts"
import { command, OneDatabase, request, summarize } from "../../../../OneDatabase.ts"
import { seededRandom } from "../../../../statements.ts"

type Random = (limit: number) => number

const tableOf = (options: string): ReadonlyArray<string> => {
  const add = "INSERT INTO f (rowid, body) VALUES (new.id, new.body);"
  const remove = options.includes("contentless_delete")
    ? "DELETE FROM f WHERE rowid = old.id;"
    : "INSERT INTO f (f, rowid, body) VALUES ('delete', old.id, old.body);"
  return [
    "CREATE TABLE notes (id INTEGER PRIMARY KEY, body)",
    `CREATE TRIGGER added AFTER INSERT ON notes BEGIN ${add} END`,
    `CREATE TRIGGER removed AFTER DELETE ON notes BEGIN ${remove} END`,
    `CREATE TRIGGER changed AFTER UPDATE ON notes BEGIN ${remove} ${add} END`
  ]
}

const pick = <A>(random: Random, all: ReadonlyArray<A>): A => all[random(all.length)]!

/** With `mayBreak`, the statements can put the index out of step with its table. */
const statementsOf = (random: Random, options: string, mayBreak: boolean): ReadonlyArray<string> => {
  const word = () => pick(random, ["ant", "and", "bee", "cat"])
  const [id, text] = [1 + random(8), `'${Array.from({ length: random(4) }, word).join(" ")}'`]
  const search = `SELECT rowid, ${pick(random, ["1", "body", "highlight(f, 0, '[', ']')", "rank"])} AS x
    FROM f('${pick(random, [word(), "an*"])}') ORDER BY ${pick(random, ["rowid", "rowid DESC", "rank"])}`
  const option = pick(random, [
    "'merge', -4",
    "'automerge', 2",
    "'pgsz', 32",
    "'secure-delete', 1",
    "'integrity-check', 1"
  ])
  const ordinary = [
    `INSERT INTO notes (body) VALUES (${text})`,
    `INSERT INTO notes VALUES (NULL, 'bee'), (${id}, ${text})`,
    `UPDATE notes SET body = ${text} WHERE id % 3 = ${id % 3}`,
    `DELETE FROM notes WHERE id = ${id} RETURNING body`,
    `INSERT INTO f (f) VALUES ('${pick(random, ["optimize", "rebuild"])}')`,
    `INSERT INTO f (f, rank) VALUES (${option})`,
    search,
    search
  ]
  const breaking = [
    `REPLACE INTO notes VALUES (${id}, ${text})`,
    `INSERT INTO f (rowid, body) VALUES (${id * 3}, ${text})`,
    `INSERT INTO f (f, rowid, body) VALUES ('delete', ${id}, ${text})`,
    `DELETE FROM f WHERE rowid = ${id}`,
    `UPDATE f SET rowid = ${pick(random, ["'text'", "20"])}, body = ${text} WHERE rowid = ${id}`,
    pick(random, ["INSERT INTO f (f) VALUES ('delete-all')", "PRAGMA integrity_check"])
  ]
  if (mayBreak && random(30) === 0) return ["DROP TABLE notes", search, ...tableOf(options)]
  return [pick(random, mayBreak && random(3) === 0 ? breaking : ordinary)]
}

/** Each statement has a savepoint, as on a member. It flushes the index, which shows in the results of a stale one. */
const inPlain = (plain: DatabaseSync, { steps }: Command): unknown => {
  plain.exec("BEGIN")
  try {
    const results = steps.map(({ sql }) => {
      const rows = plain.prepare(sql).all()
      plain.exec("SAVEPOINT s; RELEASE s")
      return rows
    })
    plain.exec("COMMIT")
    return results
  } catch (error) {
    if (plain.isTransaction) plain.exec("ROLLBACK")
    return errcodeOf(error) & 0xff
  }
}

/** Replaces a member's database with a snapshot of `source`, on a new connection. */
const restore = ({ database }: OneDatabase, source: OneDatabase): void => {
  const image = source.database.serialize()
  database.beginRestore(Number.MAX_SAFE_INTEGER)
  database.writeRestore(new Attachment([image]))
  database.finishRestore()
}

/** The first four bytes of block 10 are a cookie that depends on the connection. */
const indexOf = (one: OneDatabase) => one.read("SELECT id, hex(substr(block, iif(id = 10, 5, 1))) FROM f_data")

const run = (seed: number, options: string, mayBreak: boolean): void => {
  const random = seededRandom(seed)
  const member = () => new OneDatabase(undefined, 5)
  const [busy, restarted, batching] = [member(), member(), member()]
  using plain = new DatabaseSync(":memory:")
  const commandOf = (all: ReadonlyArray<string>) => command(...all.map((sql) => request(sql)))
  const next = () => Array.from({ length: 1 + random(2) }, () => statementsOf(random, options, mayBreak)).flat()
  const [batch, results]: [Array<Command>, Array<Result>] = [[], []]
  const apply = (logged: Command, isTransaction = false) => {
    const context = `SEED=${seed}: ${logged.steps.map(({ sql }) => sql).join("; ")}`
    restore(restarted, restarted)
    const result = busy.apply(logged)[0]!
    assert.deepStrictEqual(restarted.apply(logged), [result], context)
    assert.deepStrictEqual(indexOf(restarted), indexOf(busy), context)
    assert.strictEqual(restarted.database.outcomeHash(), busy.database.outcomeHash(), context)
    if (isTransaction) {
      assert.property(result, "resultSets", context)
      for (const step of logged.steps) inPlain(plain, command(step))
    } else {
      assert.deepEqual(
        "rejection" in result ? result.rejection.errcode & 0xff : summarize(result),
        inPlain(plain, logged),
        context
      )
    }
    batch.push(logged)
    results.push(result)
    if (random(6) > 0) return
    assert.deepStrictEqual(batching.apply(...batch.splice(0)), results.splice(0), context)
    assert.deepStrictEqual(indexOf(batching), indexOf(busy), context)
    if (random(3) === 0) restore(batching, busy)
  }
  const view = "CREATE VIEW texts AS SELECT * FROM notes"
  apply(commandOf([`CREATE VIRTUAL TABLE f USING fts5(body, ${options})`, ...tableOf(options), view]))
  for (let step = 0; step < 60; step++) {
    const transaction = busy.begin()
    const mayHaveEnded = next().some((sql) => "rejection" in transaction.execute(sql) && sql.endsWith("ORDER BY rank"))
    if (random(3) === 0 && !mayHaveEnded) {
      apply({ ...transaction.command(), ...random(2) === 0 && { base: 0 } }, true)
    }
    for (const sql of next()) busy.read(sql)
    apply(commandOf(next()))
  }
  using copy = new DatabaseSync(":memory:")
  copy.deserialize(busy.database.serialize())
  assert.isUndefined(findCorruption(copy), `SEED=${seed}`)
  const repair = `INSERT INTO f (f) VALUES ('${options.includes("''") ? "delete-all" : "rebuild"}')`
  const check = "INSERT INTO f (f, rank) VALUES ('integrity-check', 1)"
  apply(commandOf([check]))
  assert.property(busy.apply(commandOf([repair, check]))[0], "resultSets", `SEED=${seed}`)
  for (const { database } of [busy, restarted, batching]) database.close()
}

const contents = [
  "content = notes, content_rowid = id",
  "content = texts, content_rowid = id, prefix = 2, columnsize = 0",
  "content = notes, detail = none",
  "content = ''",
  "content = '', contentless_delete = 1"
]

it.each(contents)("members agree with each other and with plain SQLite: %s", (options) => {
  for (const seed of sampleOf(Seeds.several(3, 20, 3), 3, contents.indexOf(options) + 2)) {
    run(seed, options, seed % 3 > 0)
  }
})

/**
 * The plain SQLite baseline: one copy, one caller, and an fsync per write.
 *
 *     node sqlFile.ts <directory> <milliseconds>
 */
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { randomAccount, sqlite } from "./sqlSchema.ts"

const [directory = "", milliseconds] = process.argv.slice(2)

const database = new DatabaseSync(join(directory, "plain.db"))
database.exec(["PRAGMA journal_mode = WAL", "PRAGMA synchronous = FULL", ...sqlite].join(";"))
const insert = database.prepare("INSERT INTO items (name, amount) VALUES ('an item', ?)")
const select = database.prepare("SELECT balance FROM accounts WHERE id = ?")
const update = database.prepare("UPDATE accounts SET balance = balance + ? WHERE id = ?")

const transfer = () => {
  const from = randomAccount()
  database.exec("BEGIN IMMEDIATE")
  select.get(from)
  update.run(-1, from)
  update.run(1, randomAccount())
  database.exec("COMMIT")
}

for (const [name, work] of [["inserts", () => insert.run(randomAccount())], ["transfers", transfer]] as const) {
  const [start, before] = [performance.now(), process.cpuUsage()]
  let count = 0
  for (; performance.now() < start + Number(milliseconds); count++) work()
  const { system, user } = process.cpuUsage(before)
  const what = `${name}, 1 caller`
  console.log(JSON.stringify({ what, unit: "per second", value: 1000 * count / (performance.now() - start) }))
  console.log(JSON.stringify({ what, unit: "CPU µs", value: (system + user) / count }))
}

/** Recovers the database in `data` as it was before the archived `DELETE`, and prints its users. */
import * as PointInTime from "@effect-raft/sql/PointInTime"
import * as RetainedLog from "@effect-raft/storage/RetainedLog"
import { Effect, Stream } from "effect"
import assert from "node:assert/strict"
import { readdirSync, rmSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"

const file = "recovered.db"

const recover = Effect.gen(function*() {
  const log = yield* RetainedLog.open("data/raft")
  assert.deepEqual([log.unreadable, log.earlier, log.corruption], [[], [], undefined])
  const writes = yield* Stream.runCollect(PointInTime.writes(log))
  const mistake = writes.find(({ statements }) => statements.some(({ sql }) => sql === "DELETE FROM users"))
  assert.ok(mistake)
  const { base, warnings } = yield* PointInTime.recover(log, { file, before: { index: mistake.index } })
  assert.deepEqual(warnings, [])
  // The replay has read an archived snapshot and archived entries.
  const archived = readdirSync("data/raft/archive").filter((name) => name.startsWith(`${base}-`))
  assert.deepEqual(archived.map((name) => name.split(".")[1]).toSorted(), ["base", "entries"])
})

await Effect.runPromise(Effect.scoped(recover))
const database = new DatabaseSync(file)
console.log(JSON.stringify(database.prepare("SELECT name FROM users").all().map(({ name }) => name)))
database.close()
rmSync(file)

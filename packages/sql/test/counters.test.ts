/** `changes()` and `last_insert_rowid()` after a write to a full-text index. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { DatabaseSync } from "node:sqlite"
import { encodeV2 } from "../src/internal/protocol/commandCodec.ts"
import { command, OneDatabase, request } from "./OneDatabase.ts"
import { clientOf, serve, startMember } from "./singleMember.ts"
import { temporaryDirectory } from "./temporaryDirectory.ts"

const schemaOf = (module: string) => [`CREATE VIRTUAL TABLE v USING ${module} (a)`, "CREATE TABLE seen (x, y)"]
const fill = "INSERT INTO v (rowid, a) VALUES (40, 'x'), (41, 'y')"
const store = "INSERT INTO seen VALUES (changes(), last_insert_rowid())"

it.live.each(["fts4", "fts5"])("the counters match SQLite after a write to %s", (module) =>
  Effect.gen(function*() {
    const member = yield* startMember({ file: `${yield* temporaryDirectory}/app.db` })
    const remote = yield* clientOf({ urls: [yield* serve(member)] })
    yield* member.unsafe(schemaOf(module).join(";"))
    for (const between of ["SELECT 1", "SELECT changes(), last_insert_rowid()", "UPDATE seen SET x = 1"]) {
      const steps = ["DELETE FROM v", "DELETE FROM seen", fill, between, store, "SELECT * FROM seen"]
      const plain = new DatabaseSync(":memory:")
      plain.exec(`${schemaOf(module).join(";")}; BEGIN`)
      const expected = steps.map((step) => plain.prepare(step).all().map((row) => Object.values(row)))
      for (const sql of [member, remote]) {
        const results = yield* sql.withTransaction(Effect.forEach(steps, (step) => sql.unsafe(step).values))
        assert.deepStrictEqual(results, expected)
        assert.deepStrictEqual(yield* sql`SELECT * FROM seen`.values, expected.at(-1))
        yield* sql.unsafe(steps.join(";"))
        assert.deepStrictEqual(yield* sql`SELECT * FROM seen`.values, expected.at(-1))
      }
    }
  }).pipe(Effect.scoped), 60_000)

it.each([[false, "1/0"], [true, "2/41"]])("an entry with restoresCounters %s stores %s", (restoresCounters, stored) => {
  const one = new OneDatabase(undefined, 2)
  one.run(...schemaOf("fts4"))
  const entry = command(
    request(fill),
    { ...request(store), restoresCounters },
    request("SELECT x || '/' || y FROM seen")
  )
  assert.include(JSON.stringify(one.apply(entry)), stored)
  // Older members stall on command flags above 1.
  assert.strictEqual(Number(encodeV2(entry)[2]) > 1, restoresCounters)
})

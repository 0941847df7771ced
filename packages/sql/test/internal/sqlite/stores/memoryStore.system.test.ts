import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { MemoryStore } from "../../../../src/internal/sqlite/stores/memoryStore.ts"

it.live("a database in memory restores the snapshot of a file, which is in WAL mode", () =>
  Effect.gen(function*() {
    const file = join(yield* temporaryDirectory, "app.db")
    const source = new DatabaseSync(file)
    source.exec("PRAGMA journal_mode = WAL; CREATE TABLE t (n); INSERT INTO t VALUES (1)")
    source.close()

    const store = new MemoryStore()
    const replacement = store.replacement()
    replacement.write(readFileSync(file))
    replacement.finish(null)
    const database = store.open()
    database.exec("INSERT INTO t VALUES (2)")
    assert.strictEqual(database.prepare("SELECT sum(n) AS sum FROM t").get()?.["sum"], 3)
    database.close()
  }))

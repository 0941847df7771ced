/** Inline queries on a database whose files another process changes. */
import { afterEach, assert, it, vi } from "@effect/vitest"
import { Effect, Exit } from "effect"
import * as fs from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { InlineConnection } from "../../../../src/internal/sqlite/readers/inlineConnection.ts"
import { startMember } from "../../../singleMember.ts"

afterEach(() => vi.restoreAllMocks())

const changes: Record<string, (file: string, connection: InlineConnection) => void> = {
  "is overwritten": (file) => fs.writeFileSync(file, Buffer.alloc(fs.statSync(file).size + 4096)),
  "is deleted": (file) => fs.rmSync(file),
  "loses its WAL before the connection opens": (file, connection) => {
    connection.close()
    for (const suffix of ["-wal", "-shm"]) fs.rmSync(file + suffix)
  }
}

it.live.each(Object.keys(changes))(
  "an inline query returns nothing from a file that %s",
  (change) =>
    Effect.gen(function*() {
      const file = join(yield* temporaryDirectory, "app.db")
      const sql = yield* startMember({ file })
      yield* sql`CREATE TABLE t (id INTEGER PRIMARY KEY, body); INSERT INTO t VALUES (1, 'old')`
      const query = sql`SELECT body FROM t WHERE id = ${1}`
      yield* query
      // The main file gets the old row, and the WAL the new one.
      const other = new DatabaseSync(file)
      other.exec("PRAGMA wal_checkpoint")
      other.close()
      yield* sql`UPDATE t SET body = 'new'`
      const { mock } = vi.spyOn(InlineConnection.prototype, "run")
      yield* Effect.repeat(Effect.delay(query, 1), { until: () => mock.calls.length > 1 })
      const [connection] = mock.contexts
      assert.ok(connection instanceof InlineConnection)
      changes[change]?.(file, connection)
      assert.isTrue(Exit.isFailure(yield* Effect.exit(query)))
    })
)

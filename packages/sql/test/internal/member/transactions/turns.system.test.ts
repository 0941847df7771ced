/** Turns on three members with database files and writer processes. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { MemoryNetwork, Raft } from "effect-raft"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { members, start } from "../../../nodes.ts"

it.live("every member stores the keys that callers got, although a tenth of the commits fail", () =>
  Effect.gen(function*() {
    const [directory, network] = [
      yield* temporaryDirectory,
      Layer.succeed(MemoryNetwork.MemoryNetwork, MemoryNetwork.make())
    ]
    const nodes = yield* Effect.forEach(members, ({ id }) => start(directory, network, id), { concurrency: 3 })
    for (const { raft, sql } of nodes) {
      yield* Effect.provideService(Raft.ready, Raft.Raft, raft)
      yield* sql`CREATE TABLE IF NOT EXISTS t (id INTEGER PRIMARY KEY, n, up REFERENCES t DEFERRABLE INITIALLY DEFERRED)`
    }
    const results = yield* Effect.forEach(
      Array.from({ length: 50 }, () => nodes).flat(),
      ({ sql }, n) =>
        sql<{ id: number }>`INSERT INTO t (n, up) VALUES (${n}, ${n % 10 === 0 ? -1 : null}) RETURNING id, n`.pipe(
          sql.withTransaction,
          Effect.orElseSucceed(() => [])
        ),
      { concurrency: 16 }
    )
    const rows = results.flat().toSorted((a, b) => a.id - b.id)
    expect([rows.length, rows.at(-1)?.id]).toEqual([135, 135])
    for (const { sql } of nodes) expect(yield* sql`SELECT id, n FROM t ORDER BY id`).toEqual(rows)
  }))

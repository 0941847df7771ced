/** Compares the hashes that running SQL members store with each write. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { DatabaseSync } from "node:sqlite"
import { eventually } from "../fixtures/eventually.ts"

const read = (file: string) => {
  using database = new DatabaseSync(file, { readOnly: true, timeout: 5000 })
  return database.prepare("SELECT position, second, sample, outcomes FROM effect_raft").get()!
}

/** Waits until the databases are at the same log index, and asserts that their samples and outcomes are equal. */
export const assertEqualHashes = Effect.fnUntraced(function*(files: ReadonlyArray<string>) {
  const [first, ...others] = yield* eventually("the databases are at the same index", () => files.map(read), {
    until: (rows) => new Set(rows.map((row) => row["position"])).size === 1
  })
  assert.isNotEmpty(first?.["sample"])
  for (const other of others) assert.deepStrictEqual(other, first)
})

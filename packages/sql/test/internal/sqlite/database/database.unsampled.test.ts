/** Commands that are marked as taking no content sample. */
import { assert, it } from "@effect/vitest"
import { vi } from "vitest"
import { CommitTable } from "../../../../src/internal/sqlite/connection/commitTable.ts"
import { batchOf } from "../../../../src/internal/sqlite/database/committedBatch.ts"
import { MemoryStore } from "../../../../src/internal/sqlite/stores/memoryStore.ts"
import {
  decode,
  encodeSample,
  encodeV2,
  markUnsampled
} from "../../../../src/internal/statements/protocol/commandCodec.ts"
import type { LogCommand } from "../../../../src/internal/statements/protocol/statement.ts"
import { command, OneDatabase, request } from "../../../OneDatabase.ts"

const marked = (logged: LogCommand): Uint8Array => {
  const bytes = encodeV2(logged)
  markUnsampled(bytes)
  return bytes
}

const write = command(request("CREATE TABLE IF NOT EXISTS t (n)"))

/** Returns a function that applies a command, and returns the second of the latest sample. */
const open = (store = new MemoryStore()) => {
  const { database } = new OneDatabase(store, 5)
  let index = 1
  return (payload: Uint8Array, now: number) =>
    database.apply(batchOf([{ position: { term: 1, index: ++index }, payload, now }])).sampled?.second
}

it.each([false, true])("the mark is the second flag, and keeps ignoresForeignKeys: %s", (ignoresForeignKeys) => {
  const bytes = marked({ ...write, ignoresForeignKeys })
  assert.strictEqual(bytes[2], ignoresForeignKeys ? 3 : 2)
  assert.propertyVal(decode(bytes), "ignoresForeignKeys", ignoresForeignKeys)
})

it("only unmarked commands take samples", () => {
  const apply = open()
  const log = [marked(write), encodeSample(), marked({ kind: "verify" }), encodeV2(write)]
  assert.deepStrictEqual(log.map((bytes, at) => apply(bytes, 1000 * (at + 1))), [0, 2, 2, 4])
})

it("a remote commit is recorded with its own time, however old the last sample is", () => {
  using record = vi.spyOn(CommitTable.prototype, "record")
  open()(marked({ ...write, id: "commit" }), 7_200_000)
  assert.strictEqual(record.mock.lastCall?.[2], 7200)
})

it("the file is checked once per second, even without a sample", () => {
  const store = new MemoryStore()
  const apply = open(store)
  using check = vi.spyOn(store, "assertInPlace")
  for (const now of [1000, 1500, 1999, 2000, 2001]) apply(marked(write), now)
  assert.lengthOf(check.mock.calls, 2)
})

it("the file is checked before a rare transaction runs ahead of the log", () => {
  let now = 0
  const store = new MemoryStore()
  const one = new OneDatabase(store, 5, { now: () => now })
  one.begin().execute("SELECT 1")
  store.assertInPlace = () => assert.fail("the file was overwritten")
  now += 1000
  assert.throws(() => one.begin().execute("CREATE TABLE t (n)"), "overwritten")
})

import * as Backup from "@effect-raft/storage/Backup"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { Membership } from "effect-raft/engine"
import { readdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { crc32 } from "node:zlib"
import { temporaryDirectory } from "../../../../../test/fixtures/temporaryDirectory.ts"
import * as Retention from "../../../src/internal/backup/retention.ts"

const state = Buffer.from("state")
const membership = Membership.make([{ id: "n1", address: "n1" }])

/** A directory of backups of cluster `kv`, pruned after each new backup. */
const makeSeries = Effect.fnUntraced(function*(keep: number) {
  const directory = yield* temporaryDirectory
  const nameOf = (day: number) => `kv-2026-12-${String(day).padStart(2, "0")}T031500Z.backup`
  /** Adds a backup for this day of the month that ends at this index. */
  const add = Effect.fnUntraced(function*(day: number, index: number, term = 1) {
    const file = join(directory, nameOf(day))
    const snapshot = { index, term, membership, size: state.length, checksum: crc32(state) }
    const reading = yield* Backup.receive({ cluster: "kv", node: "n1", snapshot, bytes: Stream.make(state) })
    yield* Backup.save(reading, file)
    return yield* Retention.prune(join(directory, "kv-{time}.backup"), keep, file)
  }, Effect.provide(NodeServices.layer))
  /** The days that still have a backup. */
  const days = () => readdirSync(directory).sort().map((name) => Number(name.slice(11, 13)))
  return { directory, nameOf, add, days }
})

describe("backup retention", () => {
  it.effect("keeps the newest backups", () =>
    Effect.gen(function*() {
      const { add, days } = yield* makeSeries(3)
      for (const day of [1, 2, 3]) assert.strictEqual(yield* add(day, 100), 0)
      assert.strictEqual(yield* add(4, 100), 1)
      assert.strictEqual(yield* add(5, 7, 2), 1)
      assert.deepStrictEqual(days(), [3, 4, 5])
    }))

  it.effect("keeps the newest backups of a cluster recreated under the same name, also once its log overtakes the old one", () =>
    Effect.gen(function*() {
      const { add, days } = yield* makeSeries(3)
      for (const [day, index] of [[1, 900], [2, 901], [3, 902]] as const) yield* add(day, index)
      for (const [day, index] of [[4, 10], [5, 20], [6, 30], [7, 40]] as const) yield* add(day, index)
      assert.deepStrictEqual(days(), [1, 2, 3, 5, 6, 7])

      yield* add(8, 1000)
      assert.deepStrictEqual(days().slice(-3), [6, 7, 8])
      for (const day of [9, 10]) yield* add(day, 1000 + day)
      assert.deepStrictEqual(days(), [8, 9, 10])
    }))

  it.effect("keeps the newest backups after the clock was temporarily wrong", () =>
    Effect.gen(function*() {
      const { add, days } = yield* makeSeries(2)
      for (const [day, index] of [[10, 10], [1, 20], [11, 30], [30, 40], [12, 50], [13, 60]] as const) {
        yield* add(day, index)
      }
      // A backup with a future timestamp cannot be distinguished from a newer one.
      assert.deepStrictEqual(days(), [12, 13, 30])
    }))

  it.effect("deletes the temporary files of killed runs, but not of a run that may be in progress", () =>
    Effect.gen(function*() {
      const { add, directory, nameOf } = yield* makeSeries(2)
      const temporaries = [2, 4].flatMap((day) => [`${nameOf(day)}.0123456789abcdef.draft`, `${nameOf(day)}.draft`])
      yield* add(1, 900)
      for (const name of temporaries) writeFileSync(join(directory, name), "half of a backup")
      for (const [day, index] of [[3, 10], [5, 20]] as const) yield* add(day, index)
      assert.deepStrictEqual(readdirSync(directory).filter((name) => name.endsWith(".draft")), temporaries.slice(2))
    }))
})

import * as FileStorage from "@effect-raft/storage/FileStorage"
import * as SqliteStorage from "@effect-raft/storage/SqliteStorage"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { mkdirSync, readdirSync, writeFileSync } from "node:fs"
import { join, sep } from "node:path"
import { temporaryDirectory } from "../../../../test/fixtures/temporaryDirectory.ts"
import { Disk } from "../../src/internal/disk/disk.ts"
import * as Erasure from "../../src/internal/erasure.ts"
import { boundaryAt, perform, snapshotOf, stateOf } from "../LongWorkload.ts"
import { commands, identity, write } from "../workload.ts"

/** A storage's directory with these files. The disk ID of its log is 7. */
const storageWith = Effect.fnUntraced(function*(...names: ReadonlyArray<string>) {
  const root = yield* temporaryDirectory
  const archive = { disk: yield* Disk, directory: join(root, "archive"), incarnation: 7 }
  mkdirSync(archive.directory)
  for (const name of names) writeFileSync(join(root, name), "")
  const backend = { prefix: root + sep, logFileWith: () => Effect.undefined, removeSnapshotsBefore: () => Effect.void }
  return { root, archive, survey: (isArchiving: boolean) => Erasure.survey(backend, archive, isArchiving) }
})

it.live.each([
  { isArchiving: true, names: [], bytes: 0 },
  { isArchiving: false, names: ["archive/0-5-1-30-0-0-7.entries"], bytes: 30 },
  { isArchiving: false, names: [], bytes: undefined }
])(
  "reports an archive that exists, or that a compaction would start: %j",
  ({ bytes, isArchiving, names }) =>
    Effect.gen(function*() {
      const { survey } = yield* storageWith(...names)
      assert.strictEqual((yield* survey(isArchiving)).archiveBytes, bytes)
    })
)

it.live("lists the files that were set aside, and no others", () =>
  Effect.gen(function*() {
    const old = ["1.snapshot.orphaned", "archive/0-5-1-30-0-0-17.entries", "tied-8-1.state", "tied-9-1.state.draft"]
    const { root, survey } = yield* storageWith(
      ...old,
      "1.snapshot",
      "checkpoint-a.state",
      "archive/0-0-0-9-0-0-7.base"
    )
    const { remaining } = yield* survey(false)
    assert.deepStrictEqual(remaining, old.map((name) => ({ kind: "setAside", path: join(root, name) })))
  }))

it.live("deletes each archived file of its own log that starts before the index", () =>
  Effect.gen(function*() {
    const kept = ["0-5-1-30-0-0-17.entries", "6-6-1-9-0-0-7.base", "6-9-1-30-0-0-7.entries"]
    const all = [...kept, "5-5-1-9-0-0-7.base", "5-8-1-30-0-0-7.entries"]
    const { archive } = yield* storageWith(...all.map((name) => `archive/${name}`))
    let durable: Array<string> = []
    const syncDirectory = (path: string) => Effect.sync(() => void (durable = readdirSync(path)))
    yield* Erasure.removeArchived({ ...archive, disk: { ...archive.disk, syncDirectory } }, 6)
    assert.sameMembers(durable, kept)
  }))

it.live.each([0, 60_000])(
  "a storage with a recovery window of %i ms reports an archive only if it keeps one",
  (window) =>
    Effect.gen(function*() {
      const storage = yield* FileStorage.make({ directory: yield* temporaryDirectory })
      storage.archive?.enable({ window })
      yield* storage.open(identity)
      assert.strictEqual((yield* storage.erasure!.survey()).archiveBytes !== undefined, window > 0)
    })
)

it.live("a SQLite storage names its file while a row has an erased entry, and always for its free space", () =>
  Effect.gen(function*() {
    const file = join(yield* temporaryDirectory, "raft.db")
    const storage = yield* SqliteStorage.make({ file })
    yield* storage.open(identity)
    yield* storage.write([write({ entries: commands(1, 1, "secret", "kept") })])
    yield* storage.write([write({ entries: commands(3, 1, "later") })])
    const holders: Array<string | undefined> = []
    for (const index of [1, 2]) {
      const bytes = stateOf(100, index)
      yield* perform(storage, { _tag: "Take", index, bytes })
      yield* storage.write([write({ snapshot: snapshotOf(index, 1, bytes), boundary: boundaryAt(index, 1) })])
      holders.push(yield* storage.erasure!.logFileWith({ term: 1, index: 1 }))
    }
    assert.deepStrictEqual(holders, [file, undefined])
    assert.deepStrictEqual((yield* storage.erasure!.survey()).remaining, [{ kind: "freeSpace", path: file }])
  }))

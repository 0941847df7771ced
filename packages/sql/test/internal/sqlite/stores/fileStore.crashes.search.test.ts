/** Recovery from crashes and full disks: the database reports its applied index and resumes from there. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync
} from "node:fs"
import { join } from "node:path"
import type { DatabaseSync } from "node:sqlite"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { Database } from "../../../../src/internal/sqlite/database/database.ts"
import { FileStore } from "../../../../src/internal/sqlite/stores/fileStore.ts"
import type { Replacement } from "../../../../src/internal/sqlite/stores/store.ts"
import { Attachment } from "../../../../src/internal/statements/protocol/attachment.ts"
import { encode } from "../../../../src/internal/statements/protocol/commandCodec.ts"
import { dumpOfFile } from "../../../dump.ts"
import { command, request } from "../../../OneDatabase.ts"

const log = [
  "CREATE TABLE t (id INTEGER PRIMARY KEY, text, more)",
  "CREATE TABLE plain (text)",
  ...Array.from({ length: 24 }, (_, n) =>
    [
      `INSERT INTO t (text, more) VALUES (hex(randomblob(${n * 100})), zeroblob(${n * 300}))`,
      "INSERT INTO plain VALUES (CURRENT_TIMESTAMP)",
      "UPDATE t SET text = text || id WHERE id % 3 = 0"
    ][n % 3]!)
].map((sql) => encode(command(request(sql))))

/** Applies entries `first` to `last`, counted from 1, in batches of `size`. */
const apply = (database: Database, first: number, last: number, size = 1): void => {
  for (let from = first; from <= last; from += size) {
    const due = log.slice(from - 1, Math.min(last, from + size - 1))
    let end = 0
    database.apply({
      terms: due.map(() => 1),
      times: due.map((_, offset) => (from + offset) * 100),
      indexes: due.map((_, offset) => from + offset),
      ends: due.map(({ length }) => end += length),
      bytes: Buffer.concat(due)
    })
  }
}

const open = (file: string): Database => {
  const database = new Database(new FileStore(file))
  database.bindToDisk(1)
  return database
}

/** The content after each entry. */
const contents = (directory: string): ReadonlyArray<string> => {
  const file = join(directory, "each.db")
  const database = open(file)
  const found = [dumpOfFile(file)]
  for (const offset of log.keys()) {
    apply(database, offset + 1, offset + 1)
    found.push(dumpOfFile(file))
  }
  database.close()
  return found
}

/** Simulates a crash by copying the database file with a truncated WAL. */
const crashCopy = (from: string, to: string, journalBytes: number): void => {
  for (const part of ["-wal", "-shm", "-lock"]) rmSync(to + part, { force: true })
  copyFileSync(from, to)
  copyFileSync(`${from}-wal`, `${to}-wal`)
  truncateSync(`${to}-wal`, journalBytes)
}

describe("a crash at any SQLite write", () => {
  it.effect("leaves a database that matches its applied index and resumes from there", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const expected = contents(directory)
      const [file, left] = [join(directory, "first.db"), join(directory, "left.db")]
      const database = open(file)
      apply(database, 1, log.length, 3)
      const [head, frame] = [32, 24 + 4096]
      const size = readFileSync(`${file}-wal`).length
      const seen = new Set<number>()
      for (let at = head; at <= size; at += frame) {
        for (const cut of [at, at + 1000]) {
          crashCopy(file, left, Math.min(size, cut))
          const reopened = open(left)
          const { index } = reopened.describe()
          assert.strictEqual(dumpOfFile(left), expected[index])
          seen.add(index)
          // Resume only from a sample of the crash points.
          if (cut === at && at % (4 * frame) === head) {
            apply(reopened, 1, log.length, 5)
            assert.strictEqual(dumpOfFile(left), expected.at(-1))
          }
          reopened.close()
        }
      }
      assert.isAtLeast(seen.size, log.length / 3)
      database.close()
    }))

  it.effect("during a restore leaves either the old or the restored database", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const [file, other] = [join(directory, "old.db"), join(directory, "new.db")]
      const [old, restored] = [open(file), open(other)]
      apply(old, 1, 5)
      apply(restored, 1, log.length)
      restored.close()
      // Neither a partial file nor a leftover WAL may be mistaken for the restored database.
      writeFileSync(`${file}-raft-part`, readFileSync(other).subarray(0, 5000))
      const [before, after] = [dumpOfFile(file), dumpOfFile(other)]
      crashCopy(file, join(directory, "copy.db"), readFileSync(`${file}-wal`).length)
      old.close()
      renameSync(join(directory, "copy.db"), file)
      renameSync(join(directory, "copy.db-wal"), `${file}-wal`)
      open(file).close()
      assert.strictEqual(dumpOfFile(file), before)
      for (const isGone of [false, true]) {
        copyFileSync(other, `${file}-raft-next`)
        if (isGone) rmSync(file)
        open(file).close()
        assert.strictEqual(dumpOfFile(file), after)
        assert.isFalse(existsSync(`${file}-raft-next`))
      }
    }))
})

/** A store limited to a number of pages. */
class SmallStore extends FileStore {
  readonly #pages: number
  constructor(file: string, pages: number) {
    super(file)
    this.#pages = pages
  }
  override open(): DatabaseSync {
    const database = super.open()
    database.exec(`PRAGMA max_page_count = ${this.#pages}`)
    return database
  }
}

/** A store that fails with ENOSPC while `isFull` is set. */
class FullStore extends FileStore {
  isFull = false
  override replacement(): Replacement {
    const replacement = super.replacement()
    const write = (chunk: Uint8Array) => {
      if (this.isFull) throw new Error("ENOSPC")
      replacement.write(chunk)
    }
    return { ...replacement, write }
  }
}

describe("a full disk", () => {
  it.effect("fails a restore without changing the database, which succeeds once space is freed", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const [file, other] = [join(directory, "old.db"), join(directory, "new.db")]
      const restored = open(other)
      apply(restored, 1, log.length)
      restored.close()
      const store = new FullStore(file)
      const database = new Database(store)
      apply(database, 1, 5)
      const before = dumpOfFile(file)
      for (store.isFull of [true, false]) {
        assert.isTrue(database.beginRestore(log.length))
        const write = () => database.writeRestore(new Attachment([readFileSync(other)]))
        if (store.isFull) assert.throws(write, /ENOSPC/)
        else write()
        assert.strictEqual(dumpOfFile(file), before)
      }
      database.finishRestore()
      assert.strictEqual(dumpOfFile(file), dumpOfFile(other))
      database.close()
      assert.deepStrictEqual(readdirSync(directory).filter((name) => name.includes("-raft-")), [])
    }))

  it.effect("stops applying commands, which resumes once space is freed", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const expected = contents(directory)
      const file = join(directory, "small.db")
      const database = new Database(new SmallStore(file, 12))
      database.bindToDisk(1)
      assert.throws(() => apply(database, 1, log.length, 4), /full/)
      database.close()
      const reopened = open(file)
      const { index } = reopened.describe()
      assert.isBelow(index, log.length)
      assert.strictEqual(dumpOfFile(file), expected[index])
      apply(reopened, 1, log.length, 4)
      assert.strictEqual(dumpOfFile(file), expected.at(-1))
      reopened.close()
    }))

  it.effect("fails one transaction without affecting others", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const database = new Database(new SmallStore(join(directory, "small.db"), 12))
      apply(database, 1, 2)
      const none = { steps: [], base: 0, ignoresForeignKeys: false }
      const large = request("INSERT INTO plain VALUES (zeroblob(100000))")
      assert.throws(() => database.execute(1, none, large), /full/)
      assert.property(database.execute(2, none, request("INSERT INTO plain VALUES (1)")), "outcome")
      database.close()
    }))
})

describe("a database", () => {
  it.effect("can be opened by only one node at a time", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      mkdirSync(join(directory, "data"))
      const file = join(directory, "data/app.db")
      const first = open(file)
      assert.throws(() => open(file))
      first.close()
      open(file).close()
    }))
})

/** Damage to the WAL is either detected or harmless, and neither a crash nor a power failure counts as damage. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as fs from "node:fs"
import { join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { vi } from "vitest"
import { temporaryDirectory } from "../../../../../../test/fixtures/temporaryDirectory.ts"
import { FileReplaced } from "../../../../src/internal/sqlite/files/fileGuard.ts"
import { inspectFile, sizeOfFile } from "../../../../src/internal/sqlite/files/inspectFile.ts"
import { setAside } from "../../../../src/internal/sqlite/files/setAside.ts"
import * as Wal from "../../../../src/internal/sqlite/files/wal.ts"
import { WalFile } from "../../../../src/internal/sqlite/files/walFile.ts"
import { FileStore } from "../../../../src/internal/sqlite/stores/fileStore.ts"
import { withSource } from "../../../../src/internal/sqlite/transfer/sourceFile.ts"
import { OneDatabase } from "../../../OneDatabase.ts"

type Below = (limit: number) => number

/** Each function damages the WAL at an offset. */
const damages = {
  none: () => {},
  truncate: (wal: string, at: number) => fs.truncateSync(wal, at),
  flip: (wal: string, at: number) => {
    const bytes = fs.readFileSync(wal)
    bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at)
    fs.writeFileSync(wal, bytes)
  },
  zero: (wal: string, at: number) => fs.writeFileSync(wal, fs.readFileSync(wal).fill(0, at)),
  delete: (wal: string) => fs.rmSync(wal)
}

const [rows, setupEntries] = [6, 2] as const

/** A database in which the applied index determines every row. */
class Scenario {
  readonly file: string
  readonly one: OneDatabase
  readonly below: Below

  constructor(file: string, below: Below) {
    this.file = file
    this.below = below
    this.one = new OneDatabase(new FileStore(file), 2)
    this.one.database.bindToDisk(7)
    const values = Array.from({ length: rows }, (_, id) => `(${id}, 0, printf('%.*c', 3000, 'x'))`)
    this.one.run("CREATE TABLE t (id INTEGER PRIMARY KEY, n, body)", `INSERT INTO t VALUES ${values.join()}`)
    this.one.database.truncateWal()
    this.write()
  }

  write(): void {
    for (let left = 2 + this.below(4); left > 0; left--) {
      this.one.run(`UPDATE t SET n = n + 1 WHERE id = ${(this.one.database.applied - setupEntries) % rows}`)
    }
  }

  /** Copies the files as a crash would leave them, and returns the path of the copy. */
  crash(): string {
    for (const part of ["", "-wal", "-shm", "-raft-checkpoint"]) {
      if (fs.existsSync(this.file + part)) fs.copyFileSync(this.file + part, `${this.file}.copy${part}`)
    }
    return `${this.file}.copy`
  }

  /** Runs a checkpoint, with `action` directly before SQLite copies the frames. */
  checkpointWith(action: () => void): void {
    const { checkpoint } = Wal
    using spy = vi.spyOn(Wal, "checkpoint")
    spy.mockImplementation((database) => {
      action()
      return checkpoint(database)
    })
    this.one.database.checkpoint()
  }
}

/** Each function returns the file that the next start finds. */
const moments: Record<string, (scenario: Scenario, damage: (file: string) => string) => string> = {
  "before a shutdown": ({ file }, damage) => damage(file),
  "between writes": (scenario, damage) => {
    damage(scenario.file)
    scenario.write()
    scenario.one.database.truncateWal()
    return scenario.crash()
  },
  "before a large uncommitted write": ({ file, one }, damage) => {
    damage(file)
    one.begin().execute("INSERT INTO t VALUES (99, 0, zeroblob(3000000))")
    return file
  },
  "during a checkpoint": (scenario, damage) => {
    scenario.checkpointWith(() => damage(scenario.file))
    return scenario.file
  },
  "after a crash": (scenario, damage) => damage(scenario.crash()),
  "after a checkpoint and a crash": (scenario, damage) => {
    scenario.one.database.checkpoint()
    return damage(scenario.crash())
  },
  "after a partial checkpoint and a crash": (scenario, damage) => {
    using reader = new DatabaseSync(scenario.file, { readOnly: true })
    reader.exec("BEGIN; SELECT 1 FROM t")
    scenario.write()
    scenario.one.database.checkpoint()
    return damage(scenario.crash())
  },
  "after a crash during a checkpoint": (scenario, damage) => {
    let copy = ""
    scenario.checkpointWith(() => copy = scenario.crash())
    fs.writeFileSync(copy, fs.readFileSync(scenario.file).subarray(0, 4096 * scenario.below(10)), { flag: "r+" })
    return damage(copy)
  }
}

const isRejected = (file: string): boolean => {
  const found = inspectFile(file)
  return found.kind === "replica" ? found.isCorrupt : found.kind === "foreign" && found.isUnreadable === true
}

const assertConsistent = (file: string): void => {
  assert.isFalse(isRejected(file), file)
  const one = new OneDatabase(new FileStore(file), 2)
  const updates = one.database.position().index - setupEntries
  assert.strictEqual(
    one.value("SELECT group_concat(n) FROM t WHERE body = printf('%.*c', 3000, 'x')"),
    Array.from({ length: rows }, (_, id) => Math.ceil((updates - id) / rows)).join(),
    file
  )
  one.database.verifyWal()
  one.database.close()
}

const forSeeds = (count: number, test: (scenario: Scenario) => void) =>
  Effect.map(temporaryDirectory, (directory) => {
    let state = 12345
    const below: Below = (limit) => (state = state * 48271 % 0x7fffffff) % limit
    for (let seed = 0; seed < count; seed++) test(new Scenario(join(directory, `${seed}.db`), below))
  })

for (const [moment, run] of Object.entries(moments)) {
  it.effect.each(Object.entries(damages))(`damage ${moment}: %s`, ([kind, damage]) =>
    forSeeds(4, (scenario) => {
      let { file } = scenario
      try {
        file = run(scenario, (path) => {
          damage(`${path}-wal`, scenario.below(scenario.below(6) === 0 ? 32 : sizeOfFile(`${path}-wal`)))
          return path
        })
      } catch {
        assert.throws(() => scenario.one.database.verifyWal(), FileReplaced)
      }
      scenario.one.database.close()
      if (kind === "none" || !isRejected(file)) return assertConsistent(file)
      assert.throws(() => withSource(setAside(file, file, "orphaned"), () => {}), /damaged|another copy|malformed/)
    }))
}

it.effect(
  "a power failure may lose any sector that was written since the last checkpoint",
  () =>
    forSeeds(20, (scenario) => {
      const { below, file, one } = scenario
      using reader = new DatabaseSync(file, { readOnly: true })
      if (below(2) === 0) reader.exec("BEGIN; SELECT 1 FROM t")
      const staleIndex = fs.readFileSync(`${file}-shm`)
      scenario.write()
      one.database.checkpoint()
      const synced = fs.readFileSync(`${file}-wal`)
      scenario.write()
      const copy = scenario.crash()
      const wal = fs.readFileSync(`${copy}-wal`)
      // The first sector survives, because SQLite fsyncs the header when it resets the WAL.
      for (let at = 512; at + 512 <= wal.length; at += 512) {
        if (below(20) === 0) wal.fill(0, at, at + 512).set(synced.subarray(at, at + 512), at)
      }
      fs.writeFileSync(`${copy}-wal`, wal)
      if (below(2) === 0) fs.writeFileSync(`${copy}-shm`, staleIndex)
      one.database.close()
      assertConsistent(copy)
    })
)

it.effect("a crash may leave only the header of the WAL", () =>
  forSeeds(1, (scenario) => {
    const copy = scenario.crash()
    scenario.one.database.close()
    damages.truncate(`${copy}-wal`, 32)
    assert.lengthOf(withSource(copy, (database) => database.prepare("SELECT id FROM t").all()), rows)
    assertConsistent(copy)
  }))

it.effect("VACUUM does not copy a flipped bit from the WAL", () =>
  forSeeds(1, ({ file, one }) => {
    damages.flip(`${file}-wal`, fs.readFileSync(`${file}-wal`).lastIndexOf("xxxx"))
    assert.throws(() => one.apply({ kind: "vacuum" }), FileReplaced)
    one.database.close()
  }))

it.effect("writes alone keep the WAL small", () =>
  forSeeds(1, ({ file, one }) => {
    for (let left = 12; left > 0; left--) one.run("INSERT INTO t (body) VALUES (zeroblob(1000000))")
    assert.isBelow(sizeOfFile(`${file}-wal`), 6_000_000)
    one.database.close()
  }))

it.effect("a batch whose entries commit separately keeps the WAL small", () =>
  forSeeds(1, ({ file, one }) => {
    const inserts = Array.from({ length: 12 }, () => "INSERT INTO t (body) VALUES (zeroblob(1000000))")
    one.run("CREATE VIRTUAL TABLE search USING fts5(x)", ...inserts)
    one.run(...inserts)
    assert.isBelow(sizeOfFile(`${file}-wal`), 6_000_000)
    one.database.close()
  }))

const afterFailure: Record<string, (scenario: Scenario) => void> = {
  nothing: () => {},
  "more entries": (scenario) => scenario.write(),
  "a commit without an entry": ({ one }) => one.database.bindToDisk(8)
}

it.effect.each(Object.entries(afterFailure))(
  "another process may complete a failed checkpoint that is followed by %s",
  ([, proceed]) =>
    forSeeds(1, (scenario) => {
      assert.throws(() => scenario.checkpointWith(() => assert.fail("disk full")), "disk full")
      proceed(scenario)
      const copy = scenario.crash()
      scenario.one.database.close()
      const other = new DatabaseSync(copy)
      other.exec("SELECT 1 FROM t")
      other.close()
      assert.isFalse(fs.existsSync(`${copy}-wal`))
      withSource(copy, () => {})
      assertConsistent(copy)
    })
)

/** Each function damages the 32-bit words of a WAL index with `total` frames. */
const indexDamages: Record<string, (words: Uint32Array, total: number, below: Below) => void> = {
  "some frames count as copied": (words, total, below) => words.set([1 + below(total + 2)], 24),
  "all frames count as copied": (words, total) => words.set([total], 24),
  "a header field": (words, _, below) => words.set([below(12)], below(34)),
  "a page number": (words, total, below) => words.set([1 + below(10)], 34 + below(total)),
  "the hash table": (words) => words.fill(0, 4096)
}

const afterIndexDamage: ReadonlyArray<(scenario: Scenario) => void> = [
  () => {},
  (scenario) => scenario.write(),
  ({ one }) => one.database.truncateWal(),
  ({ one }) => one.begin().execute("INSERT INTO t VALUES (99, 0, zeroblob(3000000))")
]

it.effect.each(Object.entries(indexDamages))("damage to the WAL index: %s", ([, damage]) => {
  let round = 0
  return forSeeds(12, (scenario) => {
    const { below, file, one } = scenario
    const words = new Uint32Array(new Uint8Array(fs.readFileSync(`${file}-shm`)).buffer)
    damage(words, words[4] ?? 0, below)
    fs.writeFileSync(`${file}-shm`, words, { flag: "r+" })
    try {
      afterIndexDamage[round++ % afterIndexDamage.length]?.(scenario)
    } catch {
      assert.throws(() => one.database.verifyWal(), FileReplaced)
    }
    one.database.close()
    if (!isRejected(file)) assertConsistent(file)
  })
})

it.effect.each([{ polls: 2, goesOn: false }, { polls: 14, goesOn: true }])(
  "old frames are verified when commits pause, or at the 15th poll: %j",
  ({ goesOn, polls }) =>
    forSeeds(1, ({ file, one }) => {
      one.database.pollWal(Infinity)
      damages.flip(`${file}-wal`, 100)
      for (let poll = 0; poll < polls; poll++) {
        one.run("UPDATE t SET n = n + 1")
        one.database.pollWal(Infinity)
      }
      if (goesOn) one.run("UPDATE t SET n = n + 1")
      assert.throws(() => one.database.pollWal(Infinity), FileReplaced)
      one.database.close()
    })
)

it.effect("a poll reads the WAL again only after a write to it", () =>
  forSeeds(1, ({ file, one: { database } }) => {
    using isIntact = vi.spyOn(WalFile.prototype, "isIntact")
    for (let poll = 0; poll < 3; poll++) database.pollWal(Infinity)
    assert.lengthOf(isIntact.mock.calls.filter(([skipped, { total }]) => skipped < total), 1)
    const changedAt = () => fs.statSync(`${file}-wal`).ctimeMs
    const before = changedAt()
    damages.flip(`${file}-wal`, 100)
    // File times advance in ticks.
    while (changedAt() === before) fs.utimesSync(`${file}-wal`, 0, 0)
    assert.throws(() => database.pollWal(Infinity), FileReplaced)
    database.close()
  }))

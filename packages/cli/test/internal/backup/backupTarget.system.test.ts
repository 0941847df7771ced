/** Scheduled backups of a SQL database to a volume that runs out of space. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import fs, { readdirSync, readFileSync, writeFileSync } from "node:fs"
import promises from "node:fs/promises"
import { syncBuiltinESMExports } from "node:module"
import { join } from "node:path"
import { vi } from "vitest"
import * as SqlNodes from "../../SqlNodes.ts"

const noSpace = () => Object.assign(new Error("ENOSPC: no space left on device, write"), { code: "ENOSPC" })

/** Starts a node, and fills a volume with three old backups. `limits` says which new files have no room. */
const start = Effect.gen(function*() {
  const nodes = yield* SqlNodes.make
  const { flags, sql } = yield* nodes.start("app")
  yield* sql`CREATE TABLE notes (text TEXT)`
  const volume = nodes.path("volume")
  fs.mkdirSync(volume)
  const old = [1, 2, 3].map((day) => `app-2020-01-0${day}T000000Z.backup`)
  for (const name of old) yield* nodes.succeed("backup", join(volume, name), ...flags)

  const limits = { backups: Infinity, hasRoomForCopy: (_path: string) => true }
  const [open, openHandle] = [fs.open, promises.open]
  vi.spyOn(fs, "open").mockImplementation((path, ...rest) => {
    const isFull = String(path).startsWith(volume) && readdirSync(volume).length >= limits.backups
      && !fs.existsSync(path)
    return isFull ? Reflect.apply(rest.at(-1) as () => void, undefined, [noSpace()]) : open(path, ...rest)
  })
  vi.spyOn(promises, "open").mockImplementation((path, ...rest) =>
    String(path).includes(".partial-") && !limits.hasRoomForCopy(String(path))
      ? Promise.reject(noSpace())
      : openHandle(path, ...rest)
  )
  syncBuiltinESMExports()
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      vi.restoreAllMocks()
      syncBuiltinESMExports()
    })
  )
  const backup = (keep: number) => nodes.run("backup", join(volume, "app-{time}.backup"), "--keep", `${keep}`, ...flags)
  const oldLeft = () => readdirSync(volume).filter((name) => old.includes(name))
  return { ...nodes, backup, limits, old, oldLeft, volume }
})

describe("backup --keep", { concurrent: false }, () => {
  it.live("checks the database in TMPDIR if the volume has no room for the copy", () =>
    Effect.gen(function*() {
      const { backup, limits, old, oldLeft, volume } = yield* start
      limits.hasRoomForCopy = (path) => !path.startsWith(volume)
      const { code, err } = yield* backup(3)
      assert.deepStrictEqual([code, err, oldLeft()], [0, "", old.slice(1)])
    }))

  it.live("deletes nothing in favour of an unchecked backup, and resumes once a check is possible", () =>
    Effect.gen(function*() {
      const { backup, limits, old, oldLeft, volume } = yield* start
      limits.backups = 4
      limits.hasRoomForCopy = () => false
      const unchecked = yield* backup(3)
      assert.include(unchecked.err, "could not be checked")
      assert.include(unchecked.err, volume)
      assert.deepStrictEqual([unchecked.code, oldLeft()], [1, old])
      // Frees the name for a backup in the same second.
      fs.renameSync(join(volume, readdirSync(volume).at(-1) ?? ""), join(volume, "app-2020-01-04T000000Z.backup"))

      const full = yield* backup(3)
      assert.match(full.err, /no space left on device.*could not be checked/s)
      assert.deepStrictEqual([full.code, oldLeft()], [2, old])

      limits.hasRoomForCopy = (path) => !path.startsWith(volume)
      const resumed = yield* backup(3)
      assert.deepStrictEqual([resumed.code, oldLeft()], [0, old.slice(2)], resumed.err)
      assert.lengthOf(readdirSync(volume), 3)
    }))

  it.live("makes no room by deleting a backup that it must keep, or in favour of a corrupt one", () =>
    Effect.gen(function*() {
      const { backup, limits, old, oldLeft, volume } = yield* start
      limits.backups = 3
      assert.include((yield* backup(3)).err, "lower --keep")
      const newest = join(volume, old[2] ?? "")
      writeFileSync(newest, Buffer.concat([readFileSync(newest).subarray(0, -4), Buffer.from("flip")]))
      assert.include((yield* backup(1)).err, "checksum mismatch")
      assert.deepStrictEqual(oldLeft(), old)
    }))

  it.live("keeps the oldest backup while it makes room, if all others may be unconfirmed", () =>
    Effect.gen(function*() {
      const { backup, limits, old, oldLeft } = yield* start
      // The new backup does not fit even afterwards.
      limits.backups = 0
      assert.notStrictEqual((yield* backup(1)).code, 0)
      assert.deepStrictEqual(oldLeft(), [old[0], old[2]])
      assert.include((yield* backup(1)).err, "the oldest is kept, because the newer ones may be unconfirmed")
      assert.deepStrictEqual(oldLeft(), [old[0], old[2]])
    }))

  it.live("verify and sql export name the directory that is full", () =>
    Effect.gen(function*() {
      const { limits, old, path, root, run, volume } = yield* start
      limits.hasRoomForCopy = () => false
      const file = join(volume, old[0] ?? "")
      assert.match((yield* run("verify", file)).err, /cannot write to \S+: ENOSPC.*TMPDIR/)
      assert.include((yield* run("sql", "export", path("app.db"), "--backup", file)).err, `write to ${root}: ENOSPC`)
    }))
})

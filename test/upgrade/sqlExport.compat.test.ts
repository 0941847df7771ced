/** Exports and point-in-time recovery of the data of the last release with SQL format version 1. */
import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { TestConsole } from "effect/testing"
import { join } from "node:path"
import { effectRaft } from "../../packages/cli/test/Directory.ts"
import { contentOf } from "../../packages/sql/test/plainFiles.ts"
import { freePorts } from "../fixtures/freePorts.ts"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"
import { importProgram } from "../released/Release.ts"
import type * as Current from "./SqlNode.ts"

const Released = await importProgram<typeof Current>("0f91b06", join(import.meta.dirname, "SqlNode.ts"))

const succeed = (...args: ReadonlyArray<string>) =>
  Effect.map(effectRaft(...args), ({ code, err }) => assert.strictEqual(code, 0, err))

it.live("an older node's snapshot and log become files whose indexes are valid in plain SQLite", () =>
  Effect.gen(function*() {
    const root = yield* temporaryDirectory
    const [port] = yield* freePorts(1)
    const self = { id: "n1", address: `127.0.0.1:${port}` }
    const { raft, sql } = yield* Released.start(root, [self], self)
    // Version 1 divides a real here, and SQLite an integer.
    yield* sql`CREATE TABLE notes (at, text)`
    yield* sql`CREATE INDEX by_week ON notes (unixepoch(at) / 604800)`
    yield* sql`INSERT INTO notes VALUES ('2026-03-01', 'in the snapshot')`
    const index = yield* raft.snapshot
    yield* sql`INSERT INTO notes VALUES ('2026-03-02', 'at-' || unixepoch('2026-03-01'))`
    yield* sql`DELETE FROM notes`

    const path = (name: string) => join(root, name)
    yield* succeed("backup", path("n1"), path("old.backup"))
    yield* succeed("sql", "export", path("exported"), "--backup", path("old.backup"))
    yield* succeed("sql", "recover", path("n1"), path("recovered"), "--before", `${index + 2}`)
    const rows = [[1n, "2026-03-01", "in the snapshot"], [2n, "2026-03-02", "at-1772323200.0"]]
    for (const [name, notes] of [["exported", rows.slice(0, 1)], ["recovered", rows]] as const) {
      const content = contentOf(path(name))
      assert.deepStrictEqual(content.rows, { notes })
      assert.strictEqual(content.pragmas["integrity_check"], "ok")
    }
  }).pipe(Effect.provide([Logger.layer([]), TestConsole.layer])))

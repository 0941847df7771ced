/** Tests that a rehearsal of unchanged code finds no problem in the data that released versions wrote. */
import * as Rehearsal from "@effect-raft/node/Rehearsal"
import * as Sql from "@effect-raft/sql"
import * as Stores from "@effect-raft/stores"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { releasesSince, unpack } from "../../released/Release.ts"
import { Notes } from "../Notes.ts"
import { billing, pods } from "./StoredApp.ts"
import { deployOf } from "./StoredDates.ts"
import { third } from "./StoredMigrations.ts"
import { services as tables } from "./StoredTables.ts"

const cases: ReadonlyArray<{ path: string; services: Rehearsal.Services; since?: string }> = [
  { path: "file", services: Notes.layer },
  { path: "sqlite", services: Notes.layer },
  { path: "stopped/data", services: billing(100) },
  { path: "killed/data", services: [billing(100), Sql.service(), ...Stores.services] },
  { path: `pods/${pods[0]}`, services: billing(100) },
  { path: "tables-stopped/data", services: tables },
  { path: "tables-killed/data", services: tables },
  { path: "tables-custom/elsewhere", services: tables },
  { path: "dates-unmigrated/data", services: deployOf("1").layer, since: "0.9.0" },
  { path: "dates-stopped/data", services: deployOf("3").layer, since: "0.9.0" },
  { path: "dates-killed/data", services: deployOf("3").layer, since: "0.9.0" },
  { path: "steps-stopped/data", services: third().layer, since: "0.10.0" },
  { path: "steps-killed/data", services: third().layer, since: "0.10.0" }
]

describe.each(releasesSince("0.8.0"))("a rehearsal on the data of %s", (release) => {
  const disks = unpack(`${release}-disks`)

  it.live.each(cases.filter(({ since = "0.8.0" }) => releasesSince(since).includes(release)))(
    "passes unchanged code on $path",
    ({ path, services }) =>
      Effect.map(Rehearsal.run(services, services, { directory: join(disks, path) }), (report) => {
        assert.deepStrictEqual([report.problems, report.rollback.isPossible], [[], true])
        assert.isNotEmpty(report.compared)
      })
  )

  it.live("passes unchanged code on a backup", () =>
    Effect.map(
      Rehearsal.run(Notes.layer, Notes.layer, { backup: join(disks, "file.backup") }),
      ({ problems }) => assert.deepStrictEqual(problems, [])
    ))

  it.live.each(["directory", "backup"])("says if a node would not start on the level of a %s", (kind) => {
    const data = kind === "backup" ? { backup: join(disks, "file.backup") } : { directory: join(disks, "file") }
    return Effect.map(Rehearsal.run(Notes.layer, Notes.layer, data), ({ unchecked }) => {
      assert.strictEqual(unchecked.join().includes("RAFT_FEATURE_LEVEL=5"), !releasesSince("0.13.0").includes(release))
    })
  })

  it.live("reports an edited price", () =>
    Effect.map(
      Rehearsal.run(billing(100), billing(120), { directory: join(disks, "killed/data") }),
      ({ problems }) => assert.deepStrictEqual(problems.map(({ service }) => service), ["app/Billing"])
    ))
})

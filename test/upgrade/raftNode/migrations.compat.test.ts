/** Tests that this version opens the states that released versions wrote before and after `Migration` steps. */
import { RaftNode } from "@effect-raft/node"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { globSync, rmSync } from "node:fs"
import { join } from "node:path"
import { ifComplete } from "../../fixtures/completeRun.ts"
import { releasesSince } from "../../released/Release.ts"
import { archived, copyOf, outputOf, printedIn, restore, rollbackOf } from "./archivedData.ts"
import { type Printed, third } from "./StoredMigrations.ts"

const source = join(import.meta.dirname, "StoredMigrations.ts")

/** The stored form of the state of the last deploy. */
const stateWith = (length: number) => ({
  site: "shop.example",
  listings: Array.from({ length }, (_, id) => [id, {
    title: `Café-${id}`,
    url: `shop.example/café-${id}`,
    listedAt: new Date(Date.UTC(2025, 0, 1 + id)).toISOString(),
    activity: id % 3 === 0 ? { _tag: "Sold", price: 100 * id } : { _tag: "Open" }
  }])
})

describe.each(releasesSince("0.10.0"))("listings that %s wrote with migration steps", (release) => {
  const old = rollbackOf(release, "0.10.0", "StoredMigrations.ts")

  it.live.each([
    { name: "unmigrated", listings: 105, hasCheckpoints: true, rollsBack: true },
    { name: "stopped", listings: 315, hasCheckpoints: true, rollsBack: false },
    { name: "killed", listings: 315, hasCheckpoints: true, rollsBack: false },
    ...ifComplete({ name: "stopped", listings: 315, hasCheckpoints: false, rollsBack: true })
  ])(
    "have the values of the last deploy ($name, checkpoints: $hasCheckpoints)",
    ({ hasCheckpoints, listings, name, rollsBack }) =>
      Effect.gen(function*() {
        const cwd = yield* copyOf(release, `steps-${name}`)
        if (name !== "unmigrated") assert.deepStrictEqual(printedIn<Printed>(cwd).after, stateWith(listings))
        // The node must then migrate its snapshot and replay its log. `alarms` names the checkpoint.
        if (!hasCheckpoints) {
          for (const file of globSync("data/raft/{checkpoint-*,alarms}", { cwd })) rmSync(join(cwd, file))
        }
        for (const file of globSync("*.backup", { cwd })) rmSync(join(cwd, file))

        const found = yield* outputOf<Printed>(cwd, source, "3", "snapshot")
        assert.deepStrictEqual(found, { before: stateWith(listings), after: stateWith(listings + 105), alarms: [] })

        if (old === undefined || !rollsBack) return
        const back = yield* outputOf<Printed>(cwd, old, "3")
        assert.deepStrictEqual([back.before, back.alarms], [found.after, []])
      }).pipe(Effect.scoped)
  )

  it.live.each([
    { file: "steps-unmigrated/1.backup", listings: 100 },
    { file: "steps-stopped/2.backup", listings: 205 },
    { file: "steps-killed/3.backup", listings: 310 }
  ])("are restored from $file", ({ file, listings }) =>
    Effect.gen(function*() {
      const { all, layer } = third()
      const node = RaftNode.layer([layer], yield* restore(archived(release, file)))
      assert.deepStrictEqual(yield* Effect.provide(all, Layer.provide(node, Logger.layer([]))), stateWith(listings))
    }).pipe(Effect.scoped))
})

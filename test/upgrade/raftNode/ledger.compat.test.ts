/** Tests that this version opens what 0.13.0 stored before the seal: invalid rows, and rows edited in place. */
import { RaftNode, Rehearsal } from "@effect-raft/node"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { RaftConfig } from "effect-raft"
import { join } from "node:path"
import * as Child from "../../fixtures/Child.ts"
import { copyPrograms } from "../../released/Release.ts"
import { archived, copyOf, outputOf, printedIn, restore } from "./archivedData.ts"
import { Ledger } from "./Ledger.ts"
import type { Printed } from "./StoredLedger.ts"
import { onThisVersion } from "./storedPrograms.ts"

const release = "b69da1e"
const files = ["StoredLedger.ts", "Ledger.ts", "pastClock.ts", "printResult.ts"]
const current = onThisVersion("StoredLedger.ts")
const old = join(copyPrograms(release, files.map((name) => join(import.meta.dirname, name))), "StoredLedger.ts")

/** Runs a program without the `featureLevel` that `outputOf` sets. */
const runPlain = (cwd: string, program: string) => Child.run(process.execPath, [program], { cwd })

const sealed = (rows: string): Printed => ({
  before: rows,
  after: rows,
  results: [false, true, false, false, true, false],
  featureLevel: 5
})

it.live.each(["stopped", "killed"])(
  "data at level 4 is refused, stays unsealed on 0.13.0, and opens with `featureLevel` (%s)",
  (name) =>
    Effect.gen(function*() {
      const [cwd, refused] = [yield* copyOf(release, `ledger-${name}`), yield* copyOf(release, `ledger-${name}`)]
      const stored = printedIn<Printed>(cwd)
      assert.deepStrictEqual([stored.after, stored.featureLevel], ["bob -50,cay 3,ann 20", 4])

      const { code, stderr } = yield* runPlain(refused, current)
      assert.include(stderr, "start with RAFT_FEATURE_LEVEL=5")
      assert.notStrictEqual(code, 0)
      assert.deepStrictEqual(
        JSON.parse((yield* runPlain(refused, old)).stdout),
        { ...stored, before: stored.after, after: "bob -50,cay 3,ann 30" }
      )

      assert.deepStrictEqual(yield* outputOf(cwd, current, "level5"), sealed(stored.after))
    }).pipe(Effect.scoped)
)

it.live("data that 0.13.0 has finalized opens without a setting, and replays its unsealed entries", () =>
  Effect.gen(function*() {
    const cwd = yield* copyOf(release, "ledger-finalized")
    const { after, featureLevel } = printedIn<Printed>(cwd)
    assert.deepStrictEqual([after, featureLevel], ["bob -50,cay 3,ann 20", 5])
    assert.deepStrictEqual(JSON.parse((yield* runPlain(cwd, current)).stdout), sealed(after))
  }).pipe(Effect.scoped))

it.live("a backup at level 4 is restored only with `featureLevel`", () =>
  Effect.gen(function*() {
    const node = RaftNode.layer([Ledger.layer], yield* restore(archived(release, "ledger-stopped/ledger.backup")))
    const show = (featureLevel: number) =>
      Effect.provide(
        Ledger.use(({ Show }) => Show()),
        Layer.provide(node, [RaftConfig.layer({ featureLevel }), Logger.layer([])])
      )
    assert.include((yield* Effect.flip(show(0))).message, "start with RAFT_FEATURE_LEVEL=5")
    assert.strictEqual(yield* show(5), "bob -50,cay 3,ann 15")
  }).pipe(Effect.scoped))

it.live.each(["killed", "finalized"])("a rehearsal finds no problem in the data (%s)", (name) =>
  Effect.map(
    Rehearsal.run(Ledger.layer, Ledger.layer, { directory: archived(release, `ledger-${name}/data`) }),
    ({ problems }) => assert.deepStrictEqual(problems, [])
  ))

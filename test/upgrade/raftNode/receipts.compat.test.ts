/** This version and the previous release read each other's receipts. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { programOf } from "../../fixtures/programs.ts"
import { temporaryDirectory } from "../../fixtures/temporaryDirectory.ts"
import { latest } from "../../released/Release.ts"
import { start } from "./soleShopRuns.ts"
import { onPreviousRelease } from "./storedPrograms.ts"

it.live(`a sole node starts after each kill, through a rollback to ${latest} and an upgrade`, () =>
  Effect.gen(function*() {
    const cwd = yield* temporaryDirectory
    const current = programOf("soleShop")
    const previous = onPreviousRelease("SoleShop.ts")
    let told = 0
    for (
      const [program, build] of [[current, "first"], [previous, "first"], [current, "first"], [current, "bundled"]]
    ) {
      const { end, served } = yield* start(cwd, program!, build!, "level5")
      assert.strictEqual(served, told)
      told = yield* end(build === "first" ? "SIGKILL" : "SIGTERM")
    }
    // The edit takes effect under the previous release, whose checkpoint then overrules the receipts.
    const edited = yield* start(cwd, previous, "helper", "level5")
    told = yield* edited.end("SIGTERM")
    assert.strictEqual((yield* start(cwd, current, "helper", "level5")).served, told)
  }).pipe(Effect.scoped))

/** A defect in an internal command does not fail the request, but is logged. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Logs from "../../../../test/fixtures/Logs.ts"
import * as FeatureGate from "../../src/internal/featureGate.ts"

it.effect("a defect is logged unless it repeats the previous defect", () =>
  Effect.gen(function*() {
    const defects = ["forbidden", "forbidden", "broken"]
    const client = { Enable: () => Effect.die(new Error(defects.shift())) }
    const lines: Array<string> = []
    const logger = Logs.into(lines)
    for (let i = 0; i < 3; i++) assert.isFalse(yield* Effect.provide(FeatureGate.tryEnable(client, "Enable"), logger))
    assert.deepStrictEqual(lines.map((line) => line.split("Error: ")[1]), ["forbidden", "broken"])
  }))

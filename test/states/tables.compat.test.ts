/**
 * Compares this version with 0.8.0, which validates, encodes and hashes a wrapped map in one step. Doing that part by
 * part must not change a result, or a replay would differ and a mixed cluster would report a divergence.
 */
import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { join } from "node:path"
import * as Seeds from "../fixtures/Seeds.ts"
import { importProgram } from "../released/Release.ts"
import * as Current from "./Tables.ts"

const pathOf = (name: string) => join(import.meta.dirname, name)
const Released = await importProgram<typeof Current>("b34df1e", pathOf("Tables.ts"), pathOf("Generated.ts"))

const rounds = Seeds.amount(40, 240, 12)

const cases = Seeds.several(1, 3).flatMap((seed) =>
  Current.declarationNames.map((name, index) => ({ name, seed, first: 10_000 * seed + index * rounds }))
)

it.effect.each(cases)(
  "a map has the same verdicts, states, hashes and snapshots as in 0.8.0: $name, seed $seed",
  ({ first, name }) =>
    Effect.gen(function*() {
      const events: Array<string> = []
      for (let round = first; round < first + rounds; round++) {
        const [expected, found] = [yield* Released.commands(name, round), yield* Current.commands(name, round)]
        for (const [at, event] of expected.entries()) {
          assert.strictEqual(found[at], event, `round ${round}, event ${at}`)
        }
        events.push(...found)
      }
      assert.includeMembers(events, ["kept", "failed"])
    }).pipe(Effect.provide(Logger.layer([])))
)

it.each(Seeds.several(2, 20))("a table has the same conflicts and pages as in 0.8.0, seed %i", (seed) => {
  assert.deepStrictEqual(Current.reads(seed), Released.reads(seed))
})

import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Replicated } from "effect-raft"
import * as ReleaseTest from "../src/ReleaseTest.ts"

class Meter extends Replicated.Service<Meter>()("app/Meter", {
  state: Schema.Struct({ at: Schema.Int, uses: Schema.Int }),
  commands: { Use: Replicated.command({ payload: {} }) },
  queries: {}
}) {}

it.effect("passes at most a day at once if a deadline recurs each second", () => {
  let longest = 0
  const layer = Meter.toLayer(
    { at: 0, uses: 0 },
    { Use: ({ at, uses }) => [{ at, uses: uses + 1 }, undefined] },
    {
      due: ({ at }) => at,
      onDue: ({ at, uses }, now) => {
        longest = Math.max(longest, now - at)
        return { at: now + 1000, uses }
      }
    }
  )
  return Effect.map(ReleaseTest.check(layer, layer), () => assert.isAtMost(longest, 86_400_000))
})

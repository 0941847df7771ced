import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Logs from "../../../test/fixtures/Logs.ts"
import { Alerts } from "../src/Alerts.ts"
import type { Sample } from "../src/page/Sample.ts"

const voters = ["n1", "n2"].map((id) => ({ id, role: "voter" as const }))

const leads: Sample = {
  at: 0,
  role: "leader",
  term: 1,
  leader: "n1",
  last: 10,
  snapshot: 0,
  members: voters,
  others: [{ id: "n2", behind: 0, silence: 20 }],
  writes: null
}

/** What n1 logs for these samples, taken one second apart. */
const logged = Effect.fnUntraced(function*(states: ReadonlyArray<Partial<Sample>>) {
  const lines: Array<string> = []
  const alerts = new Alerts("n1")
  const samples = states.map((state, i): Sample => ({ ...leads, ...state, at: 1000 * i }))
  yield* Effect.forEach(samples, (sample, i) => alerts.check(samples[i - 1], sample)).pipe(
    Effect.provide(Logs.into(lines))
  )
  return lines
})

describe("a node's log", () => {
  it.effect("reports a member that stops and then resumes responding", () =>
    Effect.gen(function*() {
      const lost = { others: [{ id: "n2", behind: 0, silence: 3000 }] }
      assert.deepStrictEqual(yield* logged([leads, lost, lost, leads, leads]), [
        "n2 is not responding to n1.",
        "n2 is responding again."
      ])
    }))

  it.effect("reports a prolonged lack of a leader with its reason, and the recovery", () =>
    Effect.gen(function*() {
      const alone: Partial<Sample> = { role: "follower", leader: null, reasons: ["n2 does not respond"], others: [] }
      const long = Array.from({ length: 20 }, () => alone)
      assert.deepStrictEqual(yield* logged([leads, ...long.slice(0, 5), leads]), [])
      assert.deepStrictEqual(yield* logged([leads, ...long, leads]), [
        "n1 has no leader: n2 does not respond",
        "n1 has a leader again: n1"
      ])
      assert.deepStrictEqual(yield* logged(long.map((state) => ({ ...state, members: [] }))), [])
    }))
})

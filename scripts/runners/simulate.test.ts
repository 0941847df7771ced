/** Tests the simulation's counters and its handling of unknown outcomes. */
import * as Linearizability from "@effect-raft/testing/Linearizability"
import type { Operation } from "@effect-raft/testing/Operation"
import { assert, describe, it } from "@effect/vitest"
import * as Outcomes from "../../test/wholenode/Outcomes.ts"
import * as Plan from "../../test/wholenode/Plan.ts"
import type { Report } from "../../test/wholenode/Run.ts"
import * as WordLists from "../../test/wholenode/WordLists.ts"
import { tally } from "../simulate.ts"

const report = (seed: number, verdict: Report["verdict"]): Report => ({
  plan: Plan.draw(seed),
  verdict,
  why: "",
  steps: 10,
  duration: 1000,
  faults: { kill: 1 },
  operations: { ok: 2, failed: 1, unknown: 1 },
  checked: {},
  calls: {},
  fingerprint: "",
  trace: []
})

type Operations = ReadonlyArray<Operation<WordLists.Action, string>>

const add = (word: string, invoked: number): Operations[number] => ({
  client: word,
  action: { _tag: "Add", key: "a", word },
  invoked,
  returned: undefined,
  outcome: { _tag: "Unknown" }
})

const read = (result: string, invoked: number): Operations[number] => ({
  client: "reader",
  action: { _tag: "Read", key: "a" },
  invoked,
  returned: invoked + 1,
  outcome: { _tag: "Ok", result }
})

const verdictOf = (operations: Operations) => Linearizability.check(Outcomes.known(operations), WordLists.model)._tag

describe("pnpm simulate", () => {
  it("counts undecided runs separately from failed ones", () => {
    const verdicts = ["good", "undecided", "unsafe", "undecided", "stuck", "not linearizable"] as const
    const reported: Array<number> = []
    const figures = tally(
      { from: 7, seeds: 6 },
      (seed) => report(seed, verdicts[seed - 7] ?? "good"),
      (seed) => reported.push(seed)
    )

    assert.deepStrictEqual([figures.seeds, figures.failed, figures.undecided], [6, 3, 2])
    assert.deepStrictEqual(figures.faults, { kill: 6 })
    assert.deepStrictEqual(reported, [8, 9, 10, 11, 12])
  })
})

describe("commands with an unknown outcome", () => {
  const words = Array.from({ length: 60 }, (_, index) => `w${index}`)
  const unanswered = words.map((word, index) => add(word, index))

  it("do not prevent the checker from reaching a verdict", () => {
    assert.strictEqual(verdictOf([...unanswered, read("w7 w3 w5", 100), read("w7 w3 w5 w1", 102)]), "Linearizable")
    assert.strictEqual(verdictOf([...unanswered, read("w7 w3 w5", 100), read("w7 w5 w3", 102)]), "NotLinearizable")
    assert.strictEqual(verdictOf([...unanswered, read("w7 w3", 100), read("w7", 102)]), "NotLinearizable")
  })

  it("cannot take effect before they were sent", () => {
    assert.strictEqual(verdictOf([read("w1", 1), add("w1", 3)]), "NotLinearizable")
    assert.strictEqual(verdictOf([read("w1", 1), add("w1", 3), read("w1", 5)]), "NotLinearizable")
  })

  it("may take effect at any time before they are first observed", () => {
    assert.strictEqual(verdictOf([add("w1", 1), read("", 3), read("w1", 5)]), "Linearizable")
    assert.strictEqual(verdictOf([add("w1", 1), add("w2", 2), read("w2", 3), read("w2 w1", 5)]), "Linearizable")
  })
})

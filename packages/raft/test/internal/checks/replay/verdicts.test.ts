import { assert, describe, it } from "@effect/vitest"
import type { Answer } from "../../../../src/internal/checks/replay/peerEvidence.ts"
import {
  afterPeers,
  atBaseline,
  type BaselineFacts,
  type PeerFacts,
  type PeerVerdict
} from "../../../../src/internal/checks/replay/verdicts.ts"

const subsetsOf = <A>(all: ReadonlyArray<A>): ReadonlyArray<ReadonlyArray<A>> =>
  Array.from({ length: 2 ** all.length }, (_, bits) => all.filter((_, at) => (bits >> at & 1) === 1))

/** The branches of `ReplayCheck.check` in 0.8.0. */
const releasedAtBaseline = (facts: BaselineFacts): ReturnType<typeof atBaseline> => {
  const [hasChanged, differs] = [facts.replay !== "Equal", facts.replay === "Different"]
  if ((facts.hasSkipped || hasChanged) && facts.hasCheckpoint && facts.isAlone) return "LoadCheckpoint"
  if (facts.hasSkipped) return "BlockUnsupported"
  let report: "Pass" | "Accept" | "Alarm" = "Pass"
  if (differs) {
    if (facts.isAccepted) report = "Accept"
    else if (facts.isConfirmed || facts.isEdited) return "Block"
    else report = "Alarm"
  }
  return differs && !facts.isAlone && !facts.isAccepted ? "AskPeers" : report
}

/** The branches of `PeerCheck.collect` and `PeerCheck.checkPast` in 0.8.0. */
const releasedAfterPeers = (results: ReadonlyArray<Answer["result"]>, facts: PeerFacts): PeerVerdict["_tag"] => {
  if (!results.includes("Equal") && facts.expectsMore) return "Wait"
  if (results.includes("Equal")) return "Trust"
  if (results.includes("Different")) return "BlockEdited"
  if (results.includes("EqualUnverified") && facts.contradiction !== undefined) return "BlockContradicted"
  return results.includes("Incomparable") ? "ServeIncomparable" : "ServeUnchecked"
}

describe("the replay check's verdicts", () => {
  it("are those of 0.8.0 at a baseline, for all inputs", () => {
    for (const replay of ["Equal", "Incomparable", "Different"] as const) {
      for (const set of subsetsOf(["skipped", "checkpoint", "alone", "accepted", "confirmed", "edited"] as const)) {
        const facts = {
          replay,
          hasSkipped: set.includes("skipped"),
          hasCheckpoint: set.includes("checkpoint"),
          isAlone: set.includes("alone"),
          isAccepted: set.includes("accepted"),
          isConfirmed: set.includes("confirmed"),
          isEdited: set.includes("edited")
        }
        assert.strictEqual(atBaseline(facts), releasedAtBaseline(facts), JSON.stringify(facts))
      }
    }
  })

  it("are those of 0.8.0 after the peers' answers, for all inputs", () => {
    const all = ["Equal", "Different", "EqualUnverified", "DifferentUnverified", "Incomparable"] as const
    for (const results of subsetsOf(all)) {
      for (const set of subsetsOf(["more", "contradicted"] as const)) {
        const facts = { expectsMore: set.includes("more"), contradiction: set.find((each) => each === "contradicted") }
        const answers = results.map((result, index) => ({ from: `n${index}`, index, result }))
        assert.strictEqual(afterPeers(answers, facts)._tag, releasedAfterPeers(results, facts), `${results} ${set}`)
      }
    }
  })
})

import { assert, it } from "@effect/vitest"
import { TransferError } from "effect-raft/RaftError"
import * as NodeError from "../../../src/internal/connection/nodeError.ts"

it("a failed transfer reports no change only if the target can no longer become leader through it", () => {
  const outcomeOf = (reason: TransferError["reason"]) => {
    const { code, sentence = "" } = NodeError.toFailure(new TransferError({ reason }))
    return [
      code,
      sentence.startsWith("Nothing was changed"),
      sentence.endsWith("Run `effect-raft status` to see the current leader")
    ]
  }

  for (const reason of ["Aborted", "Timeout", "Superseded"] as const) {
    assert.deepStrictEqual(outcomeOf(reason), [1, false, true], reason)
  }
  for (const reason of ["NotVoter", "Pending"] as const) {
    assert.deepStrictEqual(outcomeOf(reason), [2, true, false], reason)
  }
})

import { assert, it } from "@effect/vitest"
import { TransferError } from "effect-raft/RaftError"
import * as NodeError from "../src/internal/connection/nodeError.ts"

it("a transfer that failed has changed nothing only if the other node cannot lead by it any more", () => {
  const told = (reason: TransferError["reason"]) => {
    const { code, sentence = "" } = NodeError.toFailure(new TransferError({ reason }))
    return [code, sentence.startsWith("Nothing was changed"), sentence.endsWith("`effect-raft status` shows who leads")]
  }

  for (const reason of ["Aborted", "Timeout", "Superseded"] as const) {
    assert.deepStrictEqual(told(reason), [1, false, true], reason)
  }
  for (const reason of ["NotVoter", "Pending"] as const) assert.deepStrictEqual(told(reason), [2, true, false], reason)
})

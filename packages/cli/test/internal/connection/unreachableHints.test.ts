import { assert, it } from "@effect/vitest"
import { Unreachable } from "effect-raft/RaftError"
import * as UnreachableHints from "../../../src/internal/connection/unreachableHints.ts"

it("an unreachable node is listed with the reason and a hint", () => {
  const errors = [
    new Unreachable({ node: "n2", reason: "Secret", detail: "operator-1a2b does not know the secret" }),
    new Unreachable({ node: "n1", reason: "Absent", detail: "connect ECONNREFUSED 10.0.0.1:7101" })
  ]
  assert.deepStrictEqual(UnreachableHints.list(errors).split("\n"), [
    "  n1  connect ECONNREFUSED 10.0.0.1:7101",
    "  n2  this command does not know the secret. Set RAFT_TCP_SECRET to the nodes' value (with `Program.Network`, pass it to that transport). Whitespace and quotes are part of a secret"
  ])
})

/** Whether a comparison lets a backup replace older ones. */
import * as SqlOperator from "@effect-raft/sql/SqlOperator"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { vi } from "vitest"
import { objectionTo, run } from "../../../src/internal/backup/rowComparison.ts"
import type { Cluster } from "../../../src/internal/connection/connect.ts"
import * as PollNodes from "../../../src/internal/connection/pollNodes.ts"
import { sqlPart } from "../../../src/internal/diagnostics/recoveryReach.ts"

it.effect("a stuck member keeps the older backups", () =>
  Effect.gen(function*() {
    const members = ["n1", "n2", "n3"].map((id) => ({
      id,
      applied: 8,
      parts: [{ id: sqlPart }],
      alarms: id === "n3" ? [{ kind: "stuck" }] : []
    }))
    const responses = new Map(members.map((each) => [each.id, each]))
    // The stubs have only the fields that the comparison reads.
    using _poll = vi.spyOn(PollNodes, "make").mockReturnValue(
      Effect.succeed({ leader: members[0], members, responses } as never)
    )
    using _rows = vi.spyOn(SqlOperator, "hashRows").mockReturnValue(Effect.succeed(9))
    using _hash = vi.spyOn(SqlOperator, "hashAt").mockReturnValue(Effect.succeed("equal"))
    assert.strictEqual(objectionTo(yield* run({} as Cluster), "n1"), "n3 returned no hash")
  }))

it("a reachable member without a hash keeps the older backups", () => {
  const equal = { _tag: "Compared", confirmed: ["n1", "n2"], differing: [] } as const
  assert.isUndefined(objectionTo({ ...equal, missing: [] }, "n1"))
  assert.strictEqual(objectionTo({ ...equal, missing: ["n3"] }, "n1"), "n3 returned no hash")
})

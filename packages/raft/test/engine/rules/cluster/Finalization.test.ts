import { assert, describe, it } from "@effect/vitest"
import { Engine, Log, Membership, Settings, type State } from "effect-raft/engine"
import { validateReader } from "../../../../src/engine/rules/cluster/Finalization.ts"

/** Entry 1 has feature level 1, and entry 2 raises it to 2. */
const committedUpTo = (commit: number): State.State => {
  const [state] = Engine.start({ id: "n1", settings: Settings.defaults, seed: 1, now: 0 })
  const members = Membership.make(["n1", "n2", "n3"].map((id) => ({ id, address: id })))
  const memberships = [1, 2].map((index) => ({ index, membership: { ...members, format: index } }))
  return { ...state, commit, log: Log.append(state.log, [{ start: 1, term: 1 }], 2, memberships) }
}

describe("a peer that reports no feature level", () => {
  it("is accepted until level 2 is committed", () => {
    const peer = { id: "n2", format: 1 }
    assert.isUndefined(validateReader(committedUpTo(1), peer))
    assert.include(String(validateReader(committedUpTo(2), peer)), "the cluster is at feature level 2")
  })

  it("supports only level 1, even if it advertises a higher log format", () => {
    assert.include(String(validateReader(committedUpTo(2), { id: "n2", format: 2 })), "n2 supports only level 1")
  })
})

/** Tests which roles adopt the commit position that a tied node stored before its restart. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TiedState } from "../../../../src/internal/checks/repair/tiedState.ts"
import { EngineState } from "../../../../src/internal/driver/engineState.ts"
import { campaigning, leading, node } from "../../../fixtures/Nodes.ts"

const terms = [1, 1, 1]
const { snapshot } = node({ terms, snapshot: 3, size: 10 })

const receiveChunk = (state: ReturnType<typeof node>) => {
  const current = new EngineState(state, () => {})
  const tiedState = new TiedState({
    current,
    machine: { salvage: () => Effect.never },
    storage: {},
    others: { record: { read: () => ({ index: 2, term: 1 }), write: () => {}, writeLater: () => {} } },
    tied: () => ["counter"],
    isDamaged: () => false,
    lastApplied: () => 0,
    wake: () => {}
  })
  const message = {
    _tag: "InstallSnapshot",
    from: "n2",
    term: 1,
    sequence: 1,
    snapshot,
    offset: 0,
    length: 10
  } as const
  tiedState.delayChunks([{ _tag: "Receive", now: state.now, message, batch: -1 }])
  return { current, tiedState }
}

it.each([
  { role: "follower", state: node({ terms }), commit: 2 },
  { role: "candidate", state: campaigning(node({ terms })), commit: 0 },
  { role: "leader", state: leading({ terms }), commit: 0 }
])("a tied $role that receives a chunk of term 1 continues with commit index $commit", ({ commit, state }) => {
  const { current, tiedState } = receiveChunk(state)
  current.change((before) => tiedState.trackCommit(before))
  assert.strictEqual(current.step([])[0].commit, commit)
})

it("a chunk of an earlier term does not use up the time for saving the state", () => {
  assert.isDefined(receiveChunk(node({ terms })).tiedState.next(true))
  assert.isUndefined(receiveChunk(node({ terms: [1, 1, 2] })).tiedState.next(true))
})

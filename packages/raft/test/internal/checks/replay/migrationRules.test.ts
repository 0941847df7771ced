/** When a member must compare a migrated state with its peers. */
import { assert, it } from "@effect/vitest"
import { onReplaced, release } from "../../../../src/internal/checks/replay/migrationRules.ts"
import { Draft } from "../../../../src/internal/checks/replay/replayDraft.ts"
import { empty } from "../../../../src/internal/checks/replay/replayRecord.ts"
import { initial } from "../../../../src/internal/checks/replay/replayState.ts"

const migrations: Record<string, string> = { Shop: "from version 1" }

/** Starts a member that restores its snapshot at `index`. */
const start = (record = empty, { code = 1, index = 10, isAlone = false, migrated = migrations } = {}) => {
  const setup = { checksums: {}, code, lastAtStart: 30, acceptReplay: -1, requestTimeout: 5000, hasFiles: true }
  const draft = new Draft(initial(setup, record), {
    now: 0,
    isAlone,
    hasWitness: false,
    isBlocked: false,
    commit: 30,
    snapshotIndex: index,
    termAt: () => 1,
    activity: 0,
    skipped: undefined
  })
  onReplaced(draft, index, migrated)
  return draft
}

const waits = ({ state }: Draft) => state.migrated !== undefined

/** The record of a member whose wait has ended at the entry 20. */
const recordAfter = (isConfirmed: boolean) => {
  const draft = start()
  release(draft, 20, isConfirmed)
  return draft.state.record
}

it("waits only after a migration, and only if it has peers", () => {
  const starts = [start(), start(empty, { migrated: {} }), start(empty, { isAlone: true })]
  assert.deepStrictEqual(starts.map(waits), [true, false, false])
})

it("is not released by a comparison that precedes the migrated state", () => {
  const draft = start()
  release(draft, 9, true)
  assert.isTrue(waits(draft))
  release(draft, 10, true)
  assert.isFalse(waits(draft))
})

it("waits again after a restart, unless a peer has confirmed the same migration, code and entries", () => {
  const confirmed = recordAfter(true)
  assert.deepStrictEqual([start(confirmed), start(confirmed, { index: 20 })].map(waits), [false, false])
  assert.isTrue(waits(start(recordAfter(false))))
  for (const change of [{ index: 21 }, { code: 2 }, { migrated: { Shop: "another step" } }]) {
    const draft = start(confirmed, change)
    assert.isTrue(waits(draft))
    assert.isTrue(waits(start(draft.state.record)))
  }
})

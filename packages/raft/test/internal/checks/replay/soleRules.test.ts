import { assert, it } from "vitest"
import type { Facts } from "../../../../src/internal/checks/replay/replayEvents.ts"
import { empty } from "../../../../src/internal/checks/replay/replayRecord.ts"
import { initial } from "../../../../src/internal/checks/replay/replayState.ts"
import { step } from "../../../../src/internal/checks/replay/replayStep.ts"

const setup = { checksums: {}, code: 1, lastAtStart: 5, acceptReplay: -1, requestTimeout: 5000, hasFiles: true }

const alone: Facts = {
  now: 0,
  isAlone: true,
  hasWitness: false,
  isBlocked: false,
  commit: 6,
  snapshotIndex: 0,
  termAt: () => 1,
  activity: 1,
  skipped: undefined
}

const clearsAlarm = (facts: Facts) =>
  step(initial(setup, empty), { _tag: "CaughtUp", index: 6 }, facts).actions
    .some(({ _tag }) => _tag === "ResolveBlockAlarm")

it("a sole member without a visible edit clears the alarm of a refused version once its replay has matched", () => {
  const difference = {
    verdict: "Block",
    handler: "Bank.Pay",
    index: 5,
    services: ["Bank"],
    outcome: undefined
  } as const
  assert.isTrue(clearsAlarm(alone))
  assert.isFalse(clearsAlarm({ ...alone, receipts: { differences: [difference], unchecked: [] } }))
  assert.isFalse(clearsAlarm({ ...alone, isBlocked: true }))
  assert.isFalse(clearsAlarm({ ...alone, isAlone: false }))
})

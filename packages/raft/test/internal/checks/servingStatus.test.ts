import { assert, it } from "@effect/vitest"
import {
  damagedError,
  divergedError,
  quarantinedError,
  quarantinedSnapshot
} from "../../../src/internal/checks/divergence/divergenceAdvice.ts"
import { uncheckedSnapshot } from "../../../src/internal/checks/replay/replayAdvice.ts"
import { type Facts, trackStatus } from "../../../src/internal/checks/servingStatus.ts"

const released = { phase: "Released", reason: undefined } as const
const rechecking = { phase: "Replaying", reason: undefined } as const
const quarantined = { phase: "Quarantined", reason: "outvoted" } as const
const noFetch = { isActive: false, isAhead: false, isBlocked: false }
const fetching = { ...noFetch, isActive: true }
const skipping = { ...fetching, isAhead: true }
const checked = { isChecked: true, isDue: false, isUnverified: false }
const unchecked = { ...checked, isChecked: false }
const replaying = { ...unchecked, isDue: true }
const unverified = { ...replaying, isUnverified: true }
const healthy: Facts = { halt: undefined, haltReason: undefined, quarantine: released, fetch: noFetch, replay: checked }

const fetches = [
  undefined,
  noFetch,
  fetching,
  skipping,
  { ...fetching, isBlocked: true },
  { ...skipping, isBlocked: true }
]
const replays = [undefined, checked, unchecked, replaying, unverified, { ...unverified, isDue: false }]
const combinations = ([undefined, "Blocked", "Damaged", "Diverged"] as const).flatMap((halt) =>
  [released, rechecking, quarantined].flatMap((quarantine) =>
    fetches.flatMap((fetch) => replays.map((replay): Facts => ({ ...healthy, halt, quarantine, fetch, replay })))
  )
)

it("keeps the restrictions of every condition, in every combination", () => {
  for (const facts of combinations) {
    const { fetch = noFetch, halt, quarantine, replay = checked } = facts
    const isBlocked = halt !== undefined || quarantine === quarantined || fetch.isBlocked
    const haltError = halt && { Blocked: undefined, Damaged: damagedError, Diverged: divergedError }[halt]
    const error = haltError ?? (quarantine === quarantined ? quarantinedError : undefined)
    const isInDoubt = quarantine !== released || replay.isUnverified || (replay.isDue && !isBlocked)
    const isWrong = halt === "Diverged" || quarantine === quarantined
    const discards = isWrong || fetch.isActive || (replay.isUnverified && isBlocked)
    assert.include(trackStatus(facts)(), {
      isBlocked,
      reads: error ?? (isInDoubt || fetch.isAhead ? "Hold" : "Serve"),
      changes: error !== undefined || isInDoubt ? "Hold" : "Serve",
      replies: discards ? "Discard" : replay.isUnverified ? "Hold" : "Serve",
      noSnapshot: quarantine !== released ? quarantinedSnapshot : replay.isChecked ? undefined : uncheckedSnapshot
    }, JSON.stringify(facts))
  }
})

it("is the same object until a condition or the reason changes", () => {
  const facts = { ...healthy, quarantine: quarantined }
  const status = trackStatus(facts)
  assert.strictEqual(status(), status())
  assert.strictEqual(status().reason, "outvoted")
  facts.haltReason = "no command Double"
  assert.strictEqual(status().reason, "no command Double")
  Object.assign(facts, healthy)
  assert.include(status(), { isBlocked: false, reads: "Serve", reason: undefined })
})

it("holds the probe on probation unless the node is blocked, and blocks a suspended node", () => {
  const onProbation: Facts = { ...healthy, restriction: { _tag: "Probation" } }
  assert.include(trackStatus(onProbation)(), { isBlocked: false, holdsProbe: true, reads: "Serve" })
  assert.include(trackStatus({ ...onProbation, halt: "Blocked" })(), {
    isBlocked: true,
    holdsProbe: false,
    reads: "Serve"
  })
  const suspended = trackStatus({ ...healthy, restriction: { _tag: "Suspended", reason: "it lost a vote" } })()
  assert.include(suspended, { isBlocked: true, reads: "Serve", reason: "it lost a vote" })
})

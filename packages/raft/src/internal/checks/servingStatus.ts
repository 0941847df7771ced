/**
 * The serving status: whether this node may serve its state, and why not. It is derived from conditions that overlap.
 * Each rule comes from the first condition that holds and sets it. A blocked node, for example, serves stale reads, but
 * not while it is also quarantined.
 */
import * as Record from "effect/Record"
import type { Busy } from "../../RaftError.ts"
import type { Restriction } from "../../shared/Restriction.ts"
import { damagedError, divergedError, quarantinedError, quarantinedSnapshot } from "./divergence/divergenceAdvice.ts"
import type { Quarantine } from "./divergence/quarantine.ts"
import type { StateFetch } from "./repair/stateFetch.ts"
import { uncheckedSnapshot } from "./replay/replayAdvice.ts"
import type { ReplayCheck } from "./replay/replayCheck.ts"

interface Rules {
  /** What happens to reads, including the readiness probe. An error rejects them. */
  readonly reads: "Serve" | "Hold" | Busy
  /** Whether the readiness probe waits, even if other reads are served. */
  readonly holdsProbe: boolean
  readonly changes: "Serve" | "Hold"
  readonly replies: "Serve" | "Hold" | "Discard"
  /** Why no snapshot may be taken. A diverged state machine refuses by itself; see `ApplyTarget.markDiverged`. */
  readonly noSnapshot: string | undefined
  /** A blocked node is not ready, rejects commands, and hands its leadership over. */
  readonly isBlocked: boolean
}

const serving: Rules = {
  reads: "Serve",
  holdsProbe: false,
  changes: "Serve",
  replies: "Serve",
  noSnapshot: undefined,
  isBlocked: false
}

/** The conditions in order of precedence, and how each differs from `serving`. ARCHITECTURE.md lists their causes. */
const table = {
  Diverged: { reads: divergedError, changes: "Hold", replies: "Discard", isBlocked: true },
  Damaged: { reads: damagedError, changes: "Hold", isBlocked: true },
  Blocked: { isBlocked: true },
  Quarantined: {
    reads: quarantinedError,
    changes: "Hold",
    replies: "Discard",
    noSnapshot: quarantinedSnapshot,
    isBlocked: true
  },
  Suspended: { isBlocked: true },
  Probation: { holdsProbe: true },
  Rechecking: { reads: "Hold", changes: "Hold", noSnapshot: quarantinedSnapshot },
  Skipping: { reads: "Hold", replies: "Discard" },
  Fetching: { replies: "Discard" },
  Unverified: { reads: "Hold", changes: "Hold", replies: "Hold", noSnapshot: uncheckedSnapshot },
  Replaying: { reads: "Hold", changes: "Hold", noSnapshot: uncheckedSnapshot },
  Unchecked: { noSnapshot: uncheckedSnapshot }
} satisfies Record<string, Partial<Rules>>

export interface ServingStatus extends Rules {
  /** Why the node is blocked, as `explain` and the log report it. */
  readonly reason: string | undefined
}

export interface Facts {
  /** Set while no entry is applied. Only a restored snapshot or a restart ends that. */
  readonly halt: "Diverged" | "Damaged" | "Blocked" | undefined
  /** The message about the latest halt or failed fetch. */
  readonly haltReason: string | undefined
  readonly restriction?: Restriction | undefined
  readonly quarantine: Pick<Quarantine, "phase" | "reason">
  readonly fetch: Pick<StateFetch, "isActive" | "isAhead" | "isBlocked"> | undefined
  readonly replay: Pick<ReplayCheck, "isChecked" | "isDue" | "isUnverified"> | undefined
}

const tags = Record.keys(table)
const bit = Record.map(table, (_, tag) => 1 << tags.indexOf(tag))

const conditionsOf = ({ fetch, halt, quarantine: { phase }, replay, restriction }: Facts): number => {
  let bits = halt === undefined ? 0 : bit[halt]
  if (fetch?.isBlocked === true) bits |= bit.Blocked
  if (phase === "Quarantined") bits |= bit.Quarantined
  if (restriction?._tag === "Suspended") bits |= bit.Suspended
  // A node that is blocked by one of the above may never reach its baseline, so its reads do not wait for that.
  const isBlocked = bits !== 0
  if (replay?.isChecked === false) bits |= !isBlocked && replay.isDue ? bit.Replaying : bit.Unchecked
  if (restriction?._tag === "Probation" && !isBlocked) bits |= bit.Probation
  if (replay?.isUnverified === true) bits |= bit.Unverified
  if (phase === "Replaying") bits |= bit.Rechecking
  if (fetch?.isActive === true) bits |= fetch.isAhead ? bit.Skipping : bit.Fetching
  return bits
}

const statusOf = (bits: number, reason: string | undefined): ServingStatus => {
  const holding = tags.filter((tag) => (bits & bit[tag]) !== 0)
  const rules = holding.reduceRight<Rules>((later, tag) => Object.assign(later, table[tag]), { ...serving })
  // A blocked node does not verify its handlers, so nothing would release the replies.
  const replies = rules.isBlocked && rules.replies === "Hold" ? "Discard" : rules.replies
  return { ...rules, replies, reason }
}

/** Returns a getter for the current status. It runs for every batch, so it builds a status only after a change. */
export const trackStatus = (facts: Facts): () => ServingStatus => {
  let lastBits = 0
  let status = statusOf(lastBits, undefined)
  return () => {
    const bits = conditionsOf(facts)
    const { haltReason, quarantine, restriction } = facts
    const reason = haltReason ?? quarantine.reason ??
      (restriction?._tag === "Suspended" ? restriction.reason : undefined)
    if (bits !== lastBits || reason !== status.reason) status = statusOf(bits, reason)
    lastBits = bits
    return status
  }
}

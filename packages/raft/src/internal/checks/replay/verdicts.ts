/**
 * The replay check's two tables of verdicts. The first row that applies decides. The decision page lists the same rows
 * under the same names.
 */
import type { Answer } from "./peerEvidence.ts"

export interface BaselineFacts {
  /** `Incomparable` means that hashes differ only where a state schema has changed, or a service is gone. */
  readonly replay: "Equal" | "Incomparable" | "Different"
  /** Whether the replay has skipped a command that this version does not support. */
  readonly hasSkipped: boolean
  /** Whether the baseline has a checkpoint that has not failed to load. */
  readonly hasCheckpoint: boolean
  readonly isAlone: boolean
  /** Whether `acceptReplay` covers the baseline. */
  readonly isAccepted: boolean
  readonly isConfirmed: boolean
  /**
   * Whether the handlers' source or the `version` attribute has changed since the baseline, or a receipt shows an edit.
   */
  readonly isEdited: boolean
}

/** Judges a replay that has reached a baseline. */
export const atBaseline = (facts: BaselineFacts) => {
  const { hasCheckpoint, hasSkipped, isAccepted, isAlone, isConfirmed, isEdited, replay } = facts
  if (isAlone && hasCheckpoint && (hasSkipped || replay !== "Equal")) return "LoadCheckpoint"
  if (hasSkipped) return "BlockUnsupported"
  if (replay !== "Different") return "Pass"
  if (isAccepted) return "Accept"
  if (isConfirmed || isEdited) return "Block"
  if (isAlone) return "Alarm"
  return "AskPeers"
}

export interface PeerFacts {
  /** Whether a peer that has not answered may still do so. */
  readonly expectsMore: boolean
  /** The message about an own baseline that the replay has not reproduced. */
  readonly contradiction: string | undefined
}

export type PeerVerdict =
  | { readonly _tag: "Trust" | "BlockEdited"; readonly answer: Answer }
  | { readonly _tag: "BlockContradicted"; readonly reason: string }
  | { readonly _tag: "Wait" | "ServeIncomparable" | "ServeUnchecked" }

/** Judges a member whose edited handlers have applied entries of the past that no baseline covers. */
export const afterPeers = (answers: ReadonlyArray<Answer>, { contradiction, expectsMore }: PeerFacts): PeerVerdict => {
  const find = (wanted: Answer["result"]) => answers.find(({ result }) => result === wanted)
  const equal = find("Equal")
  const different = find("Different")
  if (equal) return { _tag: "Trust", answer: equal }
  if (expectsMore) return { _tag: "Wait" }
  if (different) return { _tag: "BlockEdited", answer: different }
  // A random handler would not have led another member to the same state.
  if (find("EqualUnverified") && contradiction) return { _tag: "BlockContradicted", reason: contradiction }
  if (find("Incomparable")) return { _tag: "ServeIncomparable" }
  return { _tag: "ServeUnchecked" }
}

/** The two tables of verdicts on receipts. The first row that applies decides, as on the decision page. */
import type { Receipt } from "./receipt.ts"

/**
 * Judges the replay of one entry. A change has another checksum under another state schema, even if it is right. With
 * `isOverruled`, the replay of the earlier entries has already differed from the checkpoint.
 */
export const atReceipt = (stored: Receipt, replayed: Receipt, isOverruled: boolean) => {
  if (replayed.change === stored.change) return "Same"
  if (replayed.stateForm === stored.stateForm || replayed.hasFailed !== stored.hasFailed) return "Different"
  const isComparable = replayed.replyForm === stored.replyForm
  if (isComparable && replayed.reply !== stored.reply) return "Different"
  if (isComparable && replayed.hasWholeReply && !isOverruled) return "Unchecked"
  return replayed.source === stored.source ? "Unchecked" : "Different"
}

export interface DifferenceFacts {
  /** Whether `acceptReplay` covers the entry. */
  readonly isAccepted: boolean
  /** Whether all differences of this service are in sealed entries. Before the seal, a handler reads the real clock. */
  readonly isSealed: boolean
  /** Whether a handler with an edited source has run in this service. */
  readonly isEdited: boolean
}

export const atDifference = ({ isAccepted, isEdited, isSealed }: DifferenceFacts) => {
  if (isAccepted) return "Accept"
  return isSealed || isEdited ? "Block" : "Alarm"
}

/** The 16 bytes that record what one entry has done. The decision page of the replay check describes the format. */
import type { Index, Term } from "../../../../engine/data/LogPosition.ts"
import type { Result } from "../../../machine/results.ts"
import { mix, mixNumber } from "../../../primitives/mix.ts"

export const receiptBytes = 16

/** The checksums of a `Result`, cut to the widths of their fields. */
export interface Receipt {
  readonly change: number
  readonly stateForm: number
  readonly replyForm: number
  readonly reply: number
  readonly source: number
  readonly hasWholeReply: boolean
  readonly hasFailed: boolean
}

/** Identifies the entries of one disk's log that have this term and this cluster time. */
export const seedOf = (disk: number, term: Term, now: number): number => [disk, term, now].reduce(mixNumber, 0)

/** Identifies one of those entries, and its handler. */
export const keyOf = (seed: number, index: Index, { producer }: Result): number => mix(seed ^ producer.key, index | 0)

const formsOf = ({ producer: { replyForm, stateForm } }: Result): number => stateForm << 16 | replyForm & 0xffff

const outcomeOf = ({ hasFailed, hasWholeReply, producer: { source }, reply }: Result): number =>
  reply << 16 | (source & 0x3fff) << 2 | (hasWholeReply ? 2 : 0) | (hasFailed ? 1 : 0)

/** The check is never 0, so zeros are no receipt. */
const checkOf = (key: number, change: number, forms: number, outcome: number): number =>
  mix(mix(mix(key, change), forms), outcome) || 1

const fromWords = (change: number, forms: number, outcome: number): Receipt => ({
  change,
  stateForm: forms >>> 16,
  replyForm: forms & 0xffff,
  reply: outcome >>> 16,
  source: outcome >>> 2 & 0x3fff,
  hasWholeReply: (outcome & 2) !== 0,
  hasFailed: (outcome & 1) !== 0
})

export const of = (change: number, result: Result): Receipt => fromWords(change, formsOf(result), outcomeOf(result))

export const write = (view: DataView, at: number, key: number, change: number, result: Result): void => {
  const forms = formsOf(result)
  const outcome = outcomeOf(result)
  view.setInt32(at, checkOf(key, change, forms, outcome), true)
  view.setInt32(at + 4, change, true)
  view.setInt32(at + 8, forms, true)
  view.setInt32(at + 12, outcome, true)
}

/** Returns undefined if the receipt is missing or torn, or belongs to another entry. */
export const read = (view: DataView, at: number, key: number): Receipt | undefined => {
  if (at + receiptBytes > view.byteLength) return undefined
  const change = view.getInt32(at + 4, true)
  const forms = view.getInt32(at + 8, true)
  const outcome = view.getInt32(at + 12, true)
  return view.getInt32(at, true) === checkOf(key, change, forms, outcome)
    ? fromWords(change, forms, outcome)
    : undefined
}

/**
 * A cheap sufficient condition for all invariants.
 *
 * Nearly every step only appends entries, serves reads or advances a few indexes. For these routine steps, a few
 * comparisons prove every invariant. A step that fails the comparisons may still be valid, so it gets the full check.
 */
import type { Durability } from "../data/Durability.ts"
import * as Log from "../data/Log.ts"
import type { Index } from "../data/LogPosition.ts"
import type { Output, ReadReady, Resolved, Send } from "../data/Output.ts"
import * as Progress from "../data/Progress.ts"
import { isLeader, type Leader, type State, type Waiter } from "../data/State.ts"
import { sparesSuccessors, vouchesSafely } from "./StepInvariants.ts"

/** `true` if the step satisfies all invariants, given that `before` did. `false` if it needs the full check. */
export const passes = (before: State, after: State, outputs: ReadonlyArray<Output>): boolean =>
  isRoutine(before, after) && areIndexesOrdered(before, after) && areWritesOrdered(before.durability, after.durability)
  && (!isLeader(after) || isLeaderValid(before, after)) && areOutputsValid(before, after, outputs)

/**
 * Whether the step only advanced indexes or appended entries of the same term. Candidates always get the full check.
 */
const isRoutine = (before: State, after: State): boolean =>
  after.term === before.term && after.votedFor === before.votedFor && after.leader === before.leader
  && after.role._tag === before.role._tag && (after.role._tag === "Follower" || after.role._tag === "Leader")
  && after.snapshot === before.snapshot && after.receiving === before.receiving && after.lost === before.lost
  && (after.log === before.log || isExtended(before.log, after.log))

const isExtended = (before: Log.Log, after: Log.Log): boolean =>
  after.last >= before.last && after.runs === before.runs && after.memberships === before.memberships
  && after.boundary === before.boundary && after.runs.length > 0

const areIndexesOrdered = (before: State, { applied, commit, durability, handed, log }: State): boolean =>
  before.applied <= applied && before.handed <= handed && before.commit <= commit
  && applied <= handed && handed <= commit && commit <= log.last && durability.durable <= log.last

const areWritesOrdered = (before: Durability, { hardStateWrite, issued, pending, persisted }: Durability): boolean => {
  if (issued < before.issued) return false
  let write = persisted
  for (const each of pending) if (each.write === write + 1) write++
  return write === issued && pending.length === issued - persisted && hardStateWrite <= issued
}

const isLeaderValid = (before: State, after: State<Leader>): boolean => {
  const { commit, log: { last }, role: { progress, reads, sequence, since } } = after
  for (const { match, mode, next, sending } of progress) {
    if (match > last || match >= next || next > last + 1 || mode === "snapshot" || sending !== undefined) return false
  }
  for (const read of reads) if (read.sequence > sequence || read.index < since) return false
  return commit === before.commit || isOnQuorum(after, commit)
}

/** Whether the entry is from the leader's own term and durable on a quorum. */
const isOnQuorum = ({ durability, id, log, role, term }: State<Leader>, index: Index): boolean => {
  const { outgoing, voters } = Log.membership(log)
  let count = 0
  for (const voter of voters) {
    const match = voter === id ? durability.durable : Progress.find(role.progress, voter)?.match ?? 0
    if (match >= index) count++
  }
  return outgoing.length === 0 && 2 * count > voters.length && Log.termAt(log, index) === term
}

/** Whether the outputs are consistent with the state, and every message waits for the write that it depends on. */
const areOutputsValid = (before: State, after: State, outputs: ReadonlyArray<Output>): boolean => {
  let written = after.log === before.log ? after.log.last : 0
  let { handed } = before
  let decided = 0
  let open = countOf(before.waiters)
  for (const output of outputs) {
    switch (output._tag) {
      case "Write":
        if (output.append === undefined || output.truncateAfter !== undefined || output.chunk !== undefined) {
          return false
        }
        written = output.append.to
        break
      case "Send":
        if (!maySend(after.durability, output) || !sparesSuccessors(after, output)) return false
        if (!vouchesSafely(after, output)) return false
        break
      case "Apply":
        if (output.from !== handed + 1 || output.to < output.from) return false
        handed = output.to
        break
      case "Accepted":
        if (before.transfer !== undefined) return false
        open += output.to - output.from + 1
        break
      case "Resolved":
        if (!isDecided(after, before.waiters[decided], output)) return false
        open -= output.to - output.from + 1
        decided++
        break
      case "ReadReady":
        if (!isReadIndexValid(after, output)) return false
        break
      default:
        return false
    }
  }
  return written === after.log.last && handed === after.handed && open === countOf(after.waiters) && areOpen(after)
}

/** Whether a leader's read index is committed and in its own term. Lease reads get the full check. */
const isReadIndexValid = (state: State, { index, validUntil }: ReadReady): boolean =>
  isLeader(state) && index <= state.commit && index >= state.role.since && validUntil === Number.POSITIVE_INFINITY

/** Whether the message waits for all issued writes, or depends only on durable writes. */
const maySend = (
  { durable, hardStateWrite, issued, persisted }: Durability,
  { after, message }: Send
): boolean => {
  if (message._tag !== "AppendReply" && message._tag !== "AppendEntries") return false
  if (after === issued) return true
  return hardStateWrite <= persisted &&
    (message._tag !== "AppendReply" || !message.accepted || message.match <= durable)
}

const isDecided = ({ commit, log }: State, waiter: Waiter | undefined, { batch, from, to }: Resolved): boolean =>
  waiter !== undefined && waiter.batch === batch && waiter.from === from && to <= waiter.to && to <= commit
  && Log.termAt(log, from) === waiter.term && Log.termAt(log, to) === waiter.term

const countOf = (waiters: ReadonlyArray<Waiter>): number => {
  let count = 0
  for (const { from, to } of waiters) count += to - from + 1
  return count
}

const areOpen = ({ commit, waiters }: State): boolean => {
  for (const { from, to } of waiters) if (from <= commit || from > to) return false
  return true
}

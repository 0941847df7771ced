/** The invariants of a step: a state transition and its outputs. */
import * as Durability from "../data/Durability.ts"
import type { Input } from "../data/Input.ts"
import * as Log from "../data/Log.ts"
import * as LogPosition from "../data/LogPosition.ts"
import { epochOf } from "../data/LogPosition.ts"
import * as Membership from "../data/membership/Membership.ts"
import { isNotice } from "../data/Message.ts"
import type { Output } from "../data/Output.ts"
import * as Progress from "../data/Progress.ts"
import * as Quorum from "../data/Quorum.ts"
import { isLeader, type State, type Waiter } from "../data/State.ts"
import * as Heartbeat from "../rules/election/Heartbeat.ts"
import * as Successor from "../rules/election/Successor.ts"
import * as CommitNotice from "../rules/replication/CommitNotice.ts"
import * as LogRepair from "../rules/replication/LogRepair.ts"
import type { InvariantSet } from "./StateInvariants.ts"

/** One step of the engine, as passed to the step invariants. */
export interface Step {
  readonly before: State
  readonly inputs: ReadonlyArray<Input>
  readonly after: State
  readonly outputs: ReadonlyArray<Output>
}

const isWellFormed = ({ boundary, last, runs }: Log.Log): boolean => {
  let { index: start, term } = boundary
  for (const [i, run] of runs.entries()) {
    const follows = run.start > start && (i === 0 ? run.term >= term : run.term > term)
    if (!follows) return false
    start = run.start
    term = run.term
  }
  return start <= last && (runs.length === 0 ? last === boundary.index : runs[0]?.start === boundary.index + 1)
}

type Tag = Output["_tag"]
type Of<T extends Tag> = Extract<Output, { readonly _tag: T }>

const isOf = <T extends Tag>(output: Output, tag: T): output is Of<T> => output._tag === tag

const all = <T extends Tag>({ outputs }: Step, tag: T, holds: (output: Of<T>) => boolean): boolean => {
  for (const output of outputs) if (isOf(output, tag) && !holds(output)) return false
  return true
}

const last = <T extends Tag>({ outputs }: Step, tag: T, predicate: (output: Of<T>) => boolean): Of<T> | undefined => {
  for (let i = outputs.length - 1; i >= 0; i--) {
    const output = outputs[i]
    if (output !== undefined && isOf(output, tag) && predicate(output)) return output
  }
  return undefined
}

/** Finds the proposal that an outcome refers to. It was pending before the step or accepted during it. */
const proposal = (step: Step, batch: number, index: number): Waiter | undefined => {
  const matches = (each: Waiter) => each.batch === batch && each.from <= index && index <= each.to
  return step.before.waiters.find(matches) ?? last(step, "Accepted", matches)
}

/** The number of proposals in these ranges. */
const count = (ranges: ReadonlyArray<Waiter>): number => ranges.reduce((sum, { from, to }) => sum + to - from + 1, 0)

/** The net change in pending proposals caused by these outputs. */
const pendingDelta = (outputs: ReadonlyArray<Output>): number => {
  let sum = 0
  for (const output of outputs) {
    switch (output._tag) {
      case "Accepted":
        sum += output.to - output.from + 1
        break
      case "Resolved":
      case "Superseded":
      case "Indeterminate":
        sum -= output.to - output.from + 1
        break
    }
  }
  return sum
}

/** Whether the entry at `index` is the first of an epoch. */
const isForced = (log: Log.Log, index: number): boolean => {
  const before = Log.termAt(log, index - 1)
  const term = Log.termAt(log, index)
  return typeof before === "number" && typeof term === "number" && epochOf(before) < epochOf(term)
}

const changedHardState = ({ after, before }: Step): boolean =>
  before.term !== after.term || before.votedFor !== after.votedFor

/** The write that must be durable before the message is sent, so that a crash cannot invalidate the message. */
const requiredWrite = (durability: Durability.Durability, { message }: Of<"Send">): Durability.WriteId => {
  const log = message._tag === "AppendReply" && message.accepted
    ? Durability.writeCovering(durability, message.match)
    : 0
  return Math.max(log, durability.hardStateWrite)
}

/** A cheap sufficient check: the message waits for all issued writes, or depends only on durable writes. */
const isSafe = (
  { hardStateWrite, issued, persisted }: Durability.Durability,
  { after, message }: Of<"Send">
): boolean => after === issued || (hardStateWrite <= persisted && !(message._tag === "AppendReply" && message.accepted))

/** Each message must wait for earlier writes of the same step, but not for later ones. */
const sendsWaitForWrites = (step: Step): boolean => {
  const { after, before, outputs } = step
  if (all(step, "Send", (output) => isSafe(after.durability, output))) return true
  let { durability } = before
  let last = before.log.last
  for (const output of outputs) {
    if (output._tag === "Write") {
      const { append, boundary, hardState, truncateAfter } = output
      last = Math.max(append?.to ?? truncateAfter ?? last, boundary?.index ?? 0)
      const keeps = truncateAfter ?? Durability.everything
      durability = Durability.issue(durability, { last, keeps, hardState: hardState !== undefined })
    }
    if (output._tag === "Send") {
      const needed = requiredWrite(durability, output)
      if (needed > after.durability.persisted && output.after < needed) return false
    }
  }
  return true
}

/** Whether the candidate's log is as up to date as every entry known to this node (§3.6.1). */
const isUpToDateCandidate = ({ before, inputs }: Step, candidate: string): boolean =>
  inputs.some((input) =>
    input._tag === "Receive" && input.message._tag === "RequestVote"
    && input.message.from === candidate &&
    LogPosition.isUpToDate(input.message.last, LogRepair.requiredOfCandidates(before))
  )

/** Whether a message keeps a member that cannot lead from getting ahead of a follower that could replace the leader. */
export const sparesSuccessors = (state: State, { message, to }: Of<"Send">): boolean => {
  if (message._tag !== "AppendEntries" || message.runs.length === 0 || !isLeader(state)) return true
  const { commit, log, now, role, settings } = state
  return message.last <= commit || Membership.mayLead(Log.membershipOf(log, to), to)
    || role.progress.every((each) =>
      each.match >= message.last || !Membership.isElectable(Log.membership(log), each.id)
      || !Progress.keepsUp(each, now, settings.electionTimeout)
    )
}

/** Whether an electable voter has rejected the pre-vote of a restarted node, and has not granted it since. */
const isVetoed = ({ after, before: { log, role }, inputs }: Step): boolean => {
  if (role._tag !== "PreCandidate" || after.now >= (after.defersUntil ?? Number.NEGATIVE_INFINITY)) return false
  const granted = inputs.flatMap((input) =>
    input._tag === "Receive" && input.message._tag === "PreVoteReply" && input.message.granted
      ? [input.message.from]
      : []
  )
  return role.refused.some(({ from }) =>
    Membership.isElectable(Log.membership(log), from) && !role.granted.includes(from) && !granted.includes(from)
  )
}

/** Whether a message is no notice, or its entry is committed once the receiver has stored it, and reads cover it. */
export const vouchesSafely = (state: State, { message, to }: Of<"Send">): boolean => {
  if (message._tag !== "AppendEntries" || !isNotice(message) || message.previous.index <= state.commit) return true
  const { commit, durability, id, log, term } = state
  const { previous } = message
  return isLeader(state) && previous.term === term && previous.index <= durability.durable
    && Log.membershipIndex(log) <= commit && Quorum.isMajority(Log.membership(log), [id, to])
    && previous.index <= CommitNotice.lastAcknowledgeable(state)
}

/** The invariants of every step, keyed by name. */
export const ofStep: InvariantSet<Step> = {
  "the term and the commit, dispatched and applied indexes never decrease": ({ after, before }) =>
    before.term <= after.term && before.commit <= after.commit
    && before.handed <= after.handed && before.applied <= after.applied,
  "a node votes at most once per term": ({ after, before }) =>
    before.term < after.term || before.votedFor === undefined || before.votedFor === after.votedFor,
  "the leader does not change within a term": ({ after, before }) =>
    before.term < after.term || before.leader === undefined || after.leader === undefined ||
    before.leader === after.leader,
  "every change to the term or vote is persisted": (step) => {
    if (!changedHardState(step)) return true
    const saved = last(step, "Write", ({ hardState }) => hardState !== undefined)?.hardState
    return saved !== undefined && saved.term === step.after.term && saved.votedFor === step.after.votedFor
  },
  "within a term, a leader only appends": ({ after, before }) =>
    before.role._tag !== "Leader" || before.term < after.term || Log.holds(after.log, Log.lastPosition(before.log)),
  "committed entries stay in the log or the snapshot": ({ after, before }) =>
    Log.termAt(after.log, before.commit) === Log.termAt(before.log, before.commit)
    || after.snapshot.index > before.commit,
  "the log has no gaps and its terms never decrease": ({ after, before }) =>
    after.log === before.log || isWellFormed(after.log),
  "every change to the log is persisted": (step) => {
    const { after, before } = step
    if (after.log === before.log) return true
    const added = last(step, "Write", ({ append }) => append !== undefined)?.append
    return (added !== undefined && added.to === after.log.last)
      || last(step, "Write", ({ boundary }) => boundary !== undefined) !== undefined
  },
  "a leader appends a membership only after committing the previous one and an entry from its own term": (step) => {
    const { after, before } = step
    if (!isLeader(before) || before.term < after.term) return true
    const added = after.log.memberships.length - before.log.memberships.length
    return added <= 0 || (added === 1 && Log.membershipIndex(before.log) <= after.commit
      && before.role.since <= after.commit)
  },
  "quorums of consecutive memberships overlap, unless an operator forced the change": ({ after, before }) =>
    after.log === before.log ||
    after.log.memberships.every(({ index, membership }, i) =>
      isForced(after.log, index)
      || Membership.mayFollow(after.log.memberships[i - 1]?.membership ?? after.log.boundary.membership, membership)
    ),
  "a confirmed cluster ID never changes": ({ after, before }) => {
    const { origin } = before.log.boundary.membership
    return origin === undefined || after.log.boundary.membership.origin === origin
  },
  "later memberships preserve the log format and the cluster ID": ({ after: { log }, before }) =>
    log.memberships === before.log.memberships || log.memberships.every(({ membership }, i) => {
      const { format = 0, origin } = log.memberships[i - 1]?.membership ?? {}
      return (membership.format ?? 0) >= format && (origin === undefined || membership.origin === origin)
    }),
  "a truncation removes at most one membership": ({ after, before }) =>
    before.log.memberships.filter((entry) =>
      entry.index > after.log.boundary.index && !after.log.memberships.includes(entry)
    ).length <= 1,
  "a compaction and the snapshot that covers it are persisted in one write": (step) => {
    const { after, before } = step
    return after.log.boundary.index === before.log.boundary.index
      || last(
        step,
        "Write",
        ({ boundary, snapshot }) =>
          boundary?.index === after.log.boundary.index && snapshot?.index === after.snapshot.index
      ) !== undefined
  },
  "a leader advances the commit index only to an entry from its own term that is durable on a quorum": (
    { after, before }
  ) => {
    if (!isLeader(after) || after.commit === before.commit) return true
    const { durability, id, log, role } = after
    // Count with the voters from before the step. If this step also changed the voters, either the commit came first,
    // or it needed a joint quorum, which includes a quorum of the old voters.
    const held = Quorum.reached(
      Log.membership(before.log),
      (voter) => voter === id ? durability.durable : Progress.find(role.progress, voter)?.match ?? 0
    )
    return before.term < after.term || (held >= after.commit && Log.termAt(log, after.commit) === after.term)
  },
  "a leader vouches only for a durable entry of its term, to a voter that completes a quorum, and records it": (step) =>
    all(step, "Send", (output) => vouchesSafely(step.after, output)),
  "a repair ends only when the durable log is as up to date as before the loss": ({ after, before }) => {
    if (before.lost === undefined || after.lost !== undefined) return true
    const { durability: { durable }, log } = after
    const term = Log.termAt(log, durable)
    return typeof term === "number" && LogPosition.isUpToDate({ term, index: durable }, before.lost)
  },
  "committed entries are never truncated": (step) =>
    all(step, "Write", ({ truncateAfter }) => truncateAfter === undefined || truncateAfter >= step.before.commit),
  "snapshot chunks are written contiguously and in order": (step) => {
    let { receiving } = step.before
    return all(step, "Write", ({ chunk }) => {
      if (chunk === undefined) return true
      const isSame = receiving !== undefined && Log.isSameSnapshot(receiving.snapshot, chunk.snapshot)
      const expected = isSame ? receiving?.received ?? 0 : 0
      receiving = { snapshot: chunk.snapshot, received: chunk.offset + chunk.length, writes: [] }
      return chunk.offset === expected
    })
  },
  "a message is sent only after the writes that it depends on": sendsWaitForWrites,
  "a vote is granted only to a candidate whose log is as up to date as every entry known to the voter": (step) =>
    all(
      step,
      "Send",
      ({ message, to }) => message._tag !== "VoteReply" || !message.granted || isUpToDateCandidate(step, to)
    ),
  "a restarted node that still defers starts no election whose pre-vote an electable voter has rejected": (step) =>
    all(step, "Send", ({ message }) => message._tag !== "RequestVote" || message.isTransfer || !isVetoed(step)),
  "a member that cannot lead receives an uncommitted entry only after every electable follower that keeps up": (step) =>
    all(step, "Send", (output) => sparesSuccessors(step.after, output)),
  "a node under repair grants no votes": (step) =>
    !LogRepair.isRepairing(step.after) ||
    all(
      step,
      "Send",
      ({ message }) => (message._tag !== "VoteReply" && message._tag !== "PreVoteReply") || !message.granted
    ),
  "entries are dispatched in order, with no gaps except those covered by a snapshot": (
    { after, before, outputs }
  ) => {
    let handed = before.handed
    for (const output of outputs) {
      if (output._tag === "RestoreSnapshot") {
        if (output.snapshot.index <= handed) return false
        handed = output.snapshot.index
      }
      if (output._tag !== "Apply") continue
      if (output.from !== handed + 1 || output.to < output.from) return false
      handed = output.to
    }
    return handed === after.handed
  },
  "the snapshot index never decreases, and a leader's snapshot is installed only above the commit index": (step) =>
    step.before.snapshot.index <= step.after.snapshot.index
    && all(step, "RestoreSnapshot", ({ snapshot }) => snapshot.index > step.before.commit),
  "a leader that has sent TimeoutNow accepts no proposals": (step) =>
    step.before.transfer?.isAsked !== true || step.after.transfer !== step.before.transfer
    || all(step, "Accepted", () => false),
  "a leader sends TimeoutNow only to a member that has the whole log and is not busy": (
    step
  ) => {
    const { after } = step
    return all(step, "Send", ({ message, to }) => {
      if (message._tag !== "TimeoutNow") return true
      // Exempt a removed leader: it steps down in the same step, so it has no progress left to check.
      if (!isLeader(after)) return !Membership.isVoter(Log.membership(after.log), after.id)
      const successor = Progress.find(after.role.progress, to)
      return successor !== undefined && successor.match === after.log.last && !Successor.isBusy(successor)
    })
  },
  "every accepted proposal is pending or has exactly one outcome": ({ after, before, outputs }) =>
    count(before.waiters) + pendingDelta(outputs) === count(after.waiters),
  "a resolved proposal is committed at its index and term": (step) =>
    all(
      step,
      "Resolved",
      ({ batch, from, to }) => {
        const { commit, log } = step.after
        const term = proposal(step, batch, from)?.term
        return to <= commit && Log.termAt(log, to) === term && Log.termAt(log, from) === term
      }
    ),
  "a superseded proposal was replaced by an entry from another term, or follows a committed entry from a later term": (
    step
  ) =>
    all(step, "Superseded", ({ batch, from }) => {
      const { commit, log } = step.after
      const { term = 0 } = proposal(step, batch, from) ?? {}
      const newest = Log.termAt(log, commit)
      return from <= commit ? Log.termAt(log, from) !== term : typeof newest === "number" && newest > term
    }),
  "a lease never outlasts the quorum's election timeouts, and is not used during a transfer": (step) => {
    const { after, before } = step
    if (!isLeader(after)) return true
    // Compute the deadline for the old and the new voters, and use the later one. If this step changed the voters, the
    // old voters still honor the lease.
    const promised = Math.max(Heartbeat.quorumDeadline(after), Heartbeat.quorumDeadline({ ...after, log: before.log }))
    return all(
      step,
      "ReadReady",
      ({ validUntil }) =>
        validUntil === Number.POSITIVE_INFINITY || (validUntil <= promised && before.transfer === undefined)
    )
  },
  "a read index comes from a leader and is at least the commit index at the time of the read": (step) => {
    const { after, before, inputs } = step
    // Fall back to `before`, because a removed leader may serve reads and step down in the same step.
    const leader = isLeader(after) ? after : before
    const isFromReply = (read: number, index: number) =>
      inputs.some((input) =>
        input._tag === "Receive" && input.message._tag === "ReadReply"
        && input.message.read === read && input.message.index === index
      )
    return all(
      step,
      "ReadReady",
      ({ index, read }) =>
        isFromReply(read, index) || (isLeader(leader) && index <= after.commit && index >= leader.role.since)
    )
  }
}

/** What must hold of every step between two states, and of its outputs. */
import * as Durability from "../data/Durability.ts"
import type { Input } from "../data/Input.ts"
import * as Log from "../data/Log.ts"
import * as LogPosition from "../data/LogPosition.ts"
import { epochOf } from "../data/LogPosition.ts"
import * as Membership from "../data/membership/Membership.ts"
import type { Output } from "../data/Output.ts"
import * as Progress from "../data/Progress.ts"
import * as Quorum from "../data/Quorum.ts"
import { isLeader, type State, type Waiter } from "../data/State.ts"
import * as Heartbeat from "../rules/election/Heartbeat.ts"
import * as Successor from "../rules/election/Successor.ts"
import * as LogRepair from "../rules/replication/LogRepair.ts"
import type { Sentences } from "./StateInvariants.ts"

/** One step of the engine. */
export interface Step {
  readonly before: State
  readonly inputs: ReadonlyArray<Input>
  readonly after: State
  readonly outputs: ReadonlyArray<Output>
}

const isWellFormed = ({ boundary, last, runs }: Log.Log): boolean => {
  let { index: start, term } = boundary
  for (const [place, run] of runs.entries()) {
    const follows = run.start > start && (place === 0 ? run.term >= term : run.term > term)
    if (!follows) return false
    start = run.start
    term = run.term
  }
  return start <= last && (runs.length === 0 ? last === boundary.index : runs[0]?.start === boundary.index + 1)
}

type Tag = Output["_tag"]
type Of<T extends Tag> = Extract<Output, { readonly _tag: T }>

const isOf = <T extends Tag>(output: Output, tag: T): output is Of<T> => output._tag === tag

/** Whether a test holds for all outputs of one kind. */
const all = <T extends Tag>({ outputs }: Step, tag: T, holds: (output: Of<T>) => boolean): boolean => {
  for (const output of outputs) if (isOf(output, tag) && !holds(output)) return false
  return true
}

/** The last output of one kind that passes a test. */
const last = <T extends Tag>({ outputs }: Step, tag: T, isSo: (output: Of<T>) => boolean): Of<T> | undefined => {
  for (let place = outputs.length - 1; place >= 0; place--) {
    const output = outputs[place]
    if (output !== undefined && isOf(output, tag) && isSo(output)) return output
  }
  return undefined
}

/** The proposal that an outcome is about. It waited before the step, or was accepted in it. */
const proposal = (step: Step, batch: number, index: number): Waiter | undefined => {
  const isIt = (each: Waiter) => each.batch === batch && each.from <= index && index <= each.to
  return step.before.waiters.find(isIt) ?? last(step, "Accepted", isIt)
}

/** The number of proposals in these ranges. */
const count = (ranges: ReadonlyArray<Waiter>): number => ranges.reduce((sum, { from, to }) => sum + to - from + 1, 0)

/** How many more proposals wait for an outcome after these outputs than before. */
const balance = (outputs: ReadonlyArray<Output>): number => {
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
  const [before, term] = [Log.termAt(log, index - 1), Log.termAt(log, index)]
  return typeof before === "number" && typeof term === "number" && epochOf(before) < epochOf(term)
}

const changedHardState = ({ after, before }: Step): boolean =>
  before.term !== after.term || before.votedFor !== after.votedFor

/** The write that must be durable before the message leaves. Otherwise a crash could make the message untrue. */
const promisedBy = (durability: Durability.Durability, { message }: Of<"Send">): Durability.WriteId => {
  const log = message._tag === "AppendReply" && message.accepted
    ? Durability.writeCovering(durability, message.match)
    : 0
  return Math.max(log, durability.hardStateWrite)
}

/** Whether the message waits for all writes, or depends only on durable ones. This test is quick, and sufficient. */
const isSafe = (
  { hardStateWrite, issued, persisted }: Durability.Durability,
  { after, message }: Of<"Send">
): boolean => after === issued || (hardStateWrite <= persisted && !(message._tag === "AppendReply" && message.accepted))

/** Each message must wait for the writes before it in the same step, but not for those after it. */
const promisesWait = (step: Step): boolean => {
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
      const needed = promisedBy(durability, output)
      if (needed > after.durability.persisted && output.after < needed) return false
    }
  }
  return true
}

/** Whether the candidate's log is as up to date as all that this node knows of (§3.6.1). */
const deserves = ({ before, inputs }: Step, candidate: string): boolean =>
  inputs.some((input) =>
    input._tag === "Receive" && input.message._tag === "RequestVote"
    && input.message.from === candidate &&
    LogPosition.isUpToDate(input.message.last, LogRepair.requiredOfCandidates(before))
  )

export const ofStep: Sentences<Step> = {
  "the term and the commit, dispatched and applied indexes never fall": ({ after, before }) =>
    before.term <= after.term && before.commit <= after.commit
    && before.handed <= after.handed && before.applied <= after.applied,
  "within a term, a vote is cast once": ({ after, before }) =>
    before.term < after.term || before.votedFor === undefined || before.votedFor === after.votedFor,
  "within a term, the leader stays the same": ({ after, before }) =>
    before.term < after.term || before.leader === undefined || after.leader === undefined ||
    before.leader === after.leader,
  "a changed term or vote is written": (step) => {
    if (!changedHardState(step)) return true
    const saved = last(step, "Write", ({ hardState }) => hardState !== undefined)?.hardState
    return saved !== undefined && saved.term === step.after.term && saved.votedFor === step.after.votedFor
  },
  "within a term, a leader only appends": ({ after, before }) =>
    before.role._tag !== "Leader" || before.term < after.term || Log.holds(after.log, Log.lastPosition(before.log)),
  "committed entries stay in the log, or are in the snapshot": ({ after, before }) =>
    Log.termAt(after.log, before.commit) === Log.termAt(before.log, before.commit)
    || after.snapshot.index > before.commit,
  "the log has no gaps, and its terms rise": ({ after, before }) => after.log === before.log || isWellFormed(after.log),
  "a changed log is written": (step) => {
    const { after, before } = step
    if (after.log === before.log) return true
    const added = last(step, "Write", ({ append }) => append !== undefined)?.append
    return (added !== undefined && added.to === after.log.last)
      || last(step, "Write", ({ boundary }) => boundary !== undefined) !== undefined
  },
  "a leader changes the membership only when the last change is committed, and an entry of its own term": (step) => {
    const { after, before } = step
    if (!isLeader(before) || before.term < after.term) return true
    const added = after.log.memberships.length - before.log.memberships.length
    return added <= 0 || (added === 1 && Log.membershipIndex(before.log) <= after.commit
      && before.role.since <= after.commit)
  },
  "majorities of a membership and the next one overlap, unless an operator forced it": ({ after, before }) =>
    after.log === before.log ||
    after.log.memberships.every(({ index, membership }, place) =>
      isForced(after.log, index)
      || Membership.mayFollow(after.log.memberships[place - 1]?.membership ?? after.log.boundary.membership, membership)
    ),
  "a node never forgets the confirmed origin of its cluster": ({ after, before }) => {
    const { origin } = before.log.boundary.membership
    return origin === undefined || after.log.boundary.membership.origin === origin
  },
  "later memberships in the log keep the format and the origin": ({ after: { log }, before }) =>
    log.memberships === before.log.memberships || log.memberships.every(({ membership }, place) => {
      const { format = 0, origin } = log.memberships[place - 1]?.membership ?? {}
      return (membership.format ?? 0) >= format && (origin === undefined || membership.origin === origin)
    }),
  "a truncation removes one membership at most": ({ after, before }) =>
    before.log.memberships.filter((entry) =>
      entry.index > after.log.boundary.index && !after.log.memberships.includes(entry)
    ).length <= 1,
  "the log's beginning and the snapshot that covers it change in one write": (step) => {
    const { after, before } = step
    return after.log.boundary.index === before.log.boundary.index
      || last(
        step,
        "Write",
        ({ boundary, snapshot }) =>
          boundary?.index === after.log.boundary.index && snapshot?.index === after.snapshot.index
      ) !== undefined
  },
  "a leader commits only entries of its own term that a majority has on disk, and all before them": (
    { after, before }
  ) => {
    if (!isLeader(after) || after.commit === before.commit) return true
    const { durability, id, log, role } = after
    // A membership that this step put in force came after the counting, or needs more votes.
    const held = Quorum.reached(
      Log.membership(before.log),
      (voter) => voter === id ? durability.durable : Progress.find(role.progress, voter)?.match ?? 0
    )
    return before.term < after.term || (held >= after.commit && Log.termAt(log, after.commit) === after.term)
  },
  "a repair ends only when the durable log is as up to date as it was": ({ after, before }) => {
    if (before.lost === undefined || after.lost !== undefined) return true
    const { durability: { durable }, log } = after
    const term = Log.termAt(log, durable)
    return typeof term === "number" && LogPosition.isUpToDate({ term, index: durable }, before.lost)
  },
  "committed entries are never truncated": (step) =>
    all(step, "Write", ({ truncateAfter }) => truncateAfter === undefined || truncateAfter >= step.before.commit),
  "a chunk of a snapshot is written only right after the one before it": (step) => {
    let { receiving } = step.before
    return all(step, "Write", ({ chunk }) => {
      if (chunk === undefined) return true
      const isSame = receiving !== undefined && Log.isSameSnapshot(receiving.snapshot, chunk.snapshot)
      const expected = isSame ? receiving?.received ?? 0 : 0
      receiving = { snapshot: chunk.snapshot, received: chunk.offset + chunk.length, writes: [] }
      return chunk.offset === expected
    })
  },
  "a message leaves only after the writes that it depends on": promisesWait,
  "a vote goes only to a candidate whose log is as up to date as all that this node knows of": (step) =>
    all(
      step,
      "Send",
      ({ message, to }) => message._tag !== "VoteReply" || !message.granted || deserves(step, to)
    ),
  "a node under repair votes for nobody": (step) =>
    !LogRepair.isRepairing(step.after) ||
    all(
      step,
      "Send",
      ({ message }) => (message._tag !== "VoteReply" && message._tag !== "PreVoteReply") || !message.granted
    ),
  "entries are dispatched in order, without gaps except for those that a snapshot covers": (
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
  "the snapshot index never falls, and a leader's snapshot is installed only above the commit index": (step) =>
    step.before.snapshot.index <= step.after.snapshot.index
    && all(step, "RestoreSnapshot", ({ snapshot }) => snapshot.index > step.before.commit),
  "a leader that has asked a successor to stand accepts no proposals": (step) =>
    step.before.transfer?.isAsked !== true || step.after.transfer !== step.before.transfer
    || all(step, "Accepted", () => false),
  "a leader asks a successor to stand only when that one has the whole log, and no work to do before it can lead": (
    step
  ) => {
    const { after } = step
    return all(step, "Send", ({ message, to }) => {
      if (message._tag !== "TimeoutNow") return true
      // A leader that was removed knows nothing of the others once it has stepped down, in the same step.
      if (!isLeader(after)) return !Membership.isVoter(Log.membership(after.log), after.id)
      const successor = Progress.find(after.role.progress, to)
      return successor !== undefined && successor.match === after.log.last && !Successor.isBusy(successor)
    })
  },
  "every accepted proposal has one outcome, or waits for it": ({ after, before, outputs }) =>
    count(before.waiters) + balance(outputs) === count(after.waiters),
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
  "a superseded proposal has lost its place to an entry of another term, or is behind one of a later term": (step) =>
    all(step, "Superseded", ({ batch, from }) => {
      const { commit, log } = step.after
      const { term = 0 } = proposal(step, batch, from) ?? {}
      const newest = Log.termAt(log, commit)
      return from <= commit ? Log.termAt(log, from) !== term : typeof newest === "number" && newest > term
    }),
  "a lease ends no later than the promises of a majority, and there is none during a transfer": (step) => {
    const { after, before } = step
    if (!isLeader(after)) return true
    // A change of members in the same step ends no lease: those who promised it still keep to that.
    const promised = Math.max(Heartbeat.quorumDeadline(after), Heartbeat.quorumDeadline({ ...after, log: before.log }))
    return all(
      step,
      "ReadReady",
      ({ validUntil }) =>
        validUntil === Number.POSITIVE_INFINITY || (validUntil <= promised && before.transfer === undefined)
    )
  },
  "a read index comes from a leader, and is at least the commit index when the read arrived": (step) => {
    const { after, before, inputs } = step
    // A leader that was removed may answer reads in its last step.
    const leader = isLeader(after) ? after : before
    const isTold = (read: number, index: number) =>
      inputs.some((input) =>
        input._tag === "Receive" && input.message._tag === "ReadReply"
        && input.message.read === read && input.message.index === index
      )
    return all(
      step,
      "ReadReady",
      ({ index, read }) =>
        isTold(read, index) || (isLeader(leader) && index <= after.commit && index >= leader.role.since)
    )
  }
}

/**
 * Engines with one injected bug each. Each bug has shipped in another implementation or is easy to make.
 *
 * Each wraps the real engine and alters its inputs or results. The model checker must find the bug in the given
 * configuration.
 */
import type { Reduce } from "@effect-raft/testing/EngineCluster"
import { Engine, type Input, Log, Membership, type Message, Next, type Output, Quorum, State } from "effect-raft/engine"
import type { Configuration } from "../../../../test/model/ModelCheck.ts"
import * as Configurations from "../../../../test/model/ModelConfigurations.ts"

type Inputs = ReadonlyArray<Input.Input>

export interface Broken {
  readonly bug: string
  readonly reduce: Reduce
  /** The configuration in which the checker must find the bug. */
  readonly where: Configuration
  /** The expected violation. */
  readonly violation: RegExp
  /** Only the complete run searches for such a bug. A quicker one must have the same `violation`. */
  readonly isSlowToFind?: true
}

type Tagged<U extends { readonly _tag: string }, T extends U["_tag"]> = Extract<U, { readonly _tag: T }>

/** The first message with this tag among the inputs. */
export const findMessage = <T extends Message.Message["_tag"]>(
  inputs: Inputs,
  tag: T
): Tagged<Message.Message, T> | undefined => {
  const isOne = (message: Message.Message): message is Tagged<Message.Message, T> => message._tag === tag
  return inputs.flatMap((input) => input._tag === "Receive" && isOne(input.message) ? [input.message] : [])[0]
}

/** Maps the messages among the inputs. */
export const rewritten = (inputs: Inputs, change: (message: Message.Message) => Message.Message): Inputs =>
  inputs.map((input) => input._tag === "Receive" ? { ...input, message: change(input.message) } : input)

/** An engine with mapped outputs. */
const mappingOutputs =
  (change: (output: Output.Output, state: State.State) => Output.Output): Reduce => (state, inputs) => {
    const [after, outputs] = Engine.stepAll(state, inputs)
    return [after, outputs.map((output) => change(output, after))]
  }

const votesTwice: Reduce = (state, inputs) => {
  const request = findMessage(inputs, "RequestVote")
  const forgets = request?.term === state.term && state.role._tag === "Follower"
  return Engine.stepAll(forgets ? { ...state, votedFor: undefined, leader: undefined } : state, inputs)
}

/** Checks a read request against the new voters only. */
const readsWithoutOldVoters: Reduce = (state, inputs) => {
  const incoming = { ...Log.membership(state.log), outgoing: [] }
  const skipRound = (message: Message.Message): Message.Message =>
    message._tag === "RequestRead" && Quorum.isMajority(incoming, [state.id, message.from])
      ? { ...message, isOptimistic: true }
      : message
  return Engine.stepAll(state, rewritten(inputs, skipRound))
}

/** Persists the term without the vote. */
const forgetsVotes = mappingOutputs((output) =>
  output._tag === "Write" && output.hardState?.votedFor !== undefined && output.append === undefined
    ? { ...output, hardState: { ...output.hardState, votedFor: undefined } }
    : output
)

const respondsBeforeDurable = mappingOutputs((output) =>
  output._tag === "Send" && output.message._tag === "AppendReply" ? { ...output, after: 0 } : output
)

const votesBeforeTheDisk = mappingOutputs((output) =>
  output._tag === "Send" && output.message._tag === "VoteReply" ? { ...output, after: 0 } : output
)

const longerLogWins: Reduce = (state, inputs) =>
  Engine.stepAll(
    state,
    rewritten(inputs, (message) => {
      if (message._tag !== "RequestVote" && message._tag !== "RequestPreVote") return message
      const own = Log.lastPosition(state.log)
      const term = message.last.index >= own.index ? Math.max(own.term, message.last.term) : 0
      return { ...message, last: { index: message.last.index, term } }
    })
  )

const countsOldVotes: Reduce = (state, inputs) =>
  Engine.stepAll(
    state,
    rewritten(
      inputs,
      (message) =>
        message._tag === "VoteReply" && state.role._tag === "Candidate" && message.term < state.term
          ? { ...message, term: state.term }
          : message
    )
  )

/** A leader with a different commit rule. */
export const committing = (rule: (state: State.State<State.Leader>) => number): Reduce => (state, inputs) => {
  const next = Engine.stepAll(state, inputs)
  const [after, outputs] = next
  if (!State.isLeader(after)) return next
  const commit = rule(after)
  return commit > after.commit ? [{ ...after, commit }, outputs] : next
}

export const matchOf = (progress: { readonly match: number } | undefined): number => progress?.match ?? 0

const commitsAlone = committing(({ durability }) => durability.durable)

const commitsOlderTerms = committing((state) => Quorum.reachedByOthers(state, state.durability.durable, matchOf))

const countsWhatIsNotDurable = committing((state) => {
  const held = Quorum.reachedByOthers(state, state.log.last, matchOf)
  return held >= state.role.since ? held : 0
})

/** A follower that adopts the leader's commit index beyond the last matching entry. */
const commitsBeyondAgreement: Reduce = (state, inputs) => {
  const [after, outputs] = Engine.stepAll(state, inputs)
  const message = findMessage(inputs, "AppendEntries")
  if (message === undefined || State.isLeader(after) || message.term !== after.term) return [after, outputs]
  const commit = Math.max(after.commit, Math.min(message.commit, after.log.last))
  return commit === after.commit ? [after, outputs] : [{ ...after, commit }, outputs]
}

const acknowledgesWholeLog = mappingOutputs((output, { durability: { durable } }) =>
  output._tag === "Send" && output.message._tag === "AppendReply" && output.message.accepted
    ? { ...output, message: { ...output.message, match: Math.max(output.message.match, durable) } }
    : output
)

/** A delayed message truncates entries that a later, longer message appended. */
const truncatesWhatIsLonger: Reduce = (state, inputs) => {
  const [after, outputs] = Engine.stepAll(state, inputs)
  const message = findMessage(inputs, "AppendEntries")
  const takes = message !== undefined && message.term === after.term && message.last > message.previous.index
    && Log.holds(after.log, message.previous) && message.last < after.log.last
  if (!takes) return [after, outputs]
  const shorter = { ...after, log: Log.truncateAfter(after.log, message.last) }
  const [written, write] = Next.write(shorter, { truncateAfter: message.last })
  return [written, [...outputs, write]]
}

/** Serves reads before the engine has confirmed them. */
const servingReads =
  (
    isServed: (state: State.State<State.Leader>, read: Input.Read) => boolean
  ): Reduce =>
  (state, inputs) => {
    const reads = inputs.filter((input): input is Input.Read => input._tag === "Read")
    if (!State.isLeader(state) || reads.length === 0) return Engine.stepAll(state, inputs)
    const served = reads.filter((read) => isServed(state, read))
    const [after, outputs] = Engine.stepAll(
      state,
      inputs.filter((input) => !served.some((read) => read === input))
    )
    const readOutputs = served.map(({ read }): Output.Output => ({
      _tag: "ReadReady",
      read,
      index: state.commit,
      validUntil: Number.POSITIVE_INFINITY
    }))
    return [after, [...outputs, ...readOutputs]]
  }

const readsWithoutQuorum = servingReads(() => true)

const leasesForEver = servingReads((_, { isLease }) => isLease)

/** The lease starts at the response instead of the request. */
const leasesFromResponse = servingReads((state, { isLease, now }) => {
  const heardAt = Quorum.reachedByOthers(state, now, (progress) => progress?.heardAt ?? Number.NEGATIVE_INFINITY)
  return isLease && state.commit >= state.role.since && state.transfer === undefined
    && now < heardAt + state.settings.electionTimeout * 0.9
})

const leasesDuringTransfers: Reduce = (state, inputs) => {
  const isLease = inputs.some((input) => input._tag === "Read" && input.isLease)
  if (!isLease || !State.isLeader(state) || state.transfer === undefined) return Engine.stepAll(state, inputs)
  const { transfer } = state
  const lease = { ...state.role.lease, index: 0 }
  const [after, outputs] = Engine.stepAll({ ...state, transfer: undefined, role: { ...state.role, lease } }, inputs)
  return [{ ...after, transfer }, outputs]
}

/** A follower that acts on a report that the leader is down although it has promised a lease. */
const ignoresPromises: Reduce = (state, inputs) =>
  Engine.stepAll({ ...state, promisedAt: Number.NEGATIVE_INFINITY }, inputs)

/** A leader that derives a lease from rounds that waived it. */
const leasesFromWaivedRounds: Reduce = (state, inputs) => {
  const isLease = inputs.some((input) => input._tag === "Read" && input.isLease)
  if (!isLease || !State.isLeader(state)) return Engine.stepAll(state, inputs)
  const lease = { ...state.role.lease, requestedUntil: Number.MAX_SAFE_INTEGER }
  return Engine.stepAll({ ...state, role: { ...state.role, lease } }, inputs)
}

/** Switches membership directly, without a joint configuration. */
const changesInOneStep: Reduce = (state, inputs) => {
  const [after, outputs] = Engine.stepAll(state, inputs)
  const started = outputs.flatMap((output) => output._tag === "Write" ? output.append?.memberships ?? [] : [])
    .find(({ membership }) => Membership.isJoint(membership))
  if (started === undefined || !State.isLeader(after)) return [after, outputs]
  const alone = { index: started.index, membership: Membership.leave(started.membership) }
  const without = (entries: ReadonlyArray<Log.MembershipEntry>) =>
    entries.map((entry) => entry === started ? alone : entry)
  const changed = outputs.map((output): Output.Output => {
    if (output._tag === "Write" && output.append !== undefined) {
      return { ...output, append: { ...output.append, memberships: without(output.append.memberships) } }
    }
    return output._tag === "Send" && output.message._tag === "AppendEntries"
      ? { ...output, message: { ...output.message, memberships: without(output.message.memberships) } }
      : output
  })
  return [{ ...after, log: { ...after.log, memberships: without(after.log.memberships) } }, changed]
}

/** Installs a snapshot over a log with more committed entries. */
const installsOldSnapshots: Reduce = (state, inputs) => {
  const [after, outputs] = Engine.stepAll(state, inputs)
  const message = findMessage(inputs, "InstallSnapshot")
  const isWhole = message !== undefined && message.offset + message.length === message.snapshot.size
  if (!isWhole || message.snapshot.index > state.commit || message.term !== after.term) return [after, outputs]
  const { snapshot } = message
  const { index, membership, term } = snapshot
  const boundary = { index, membership, term }
  const log = Log.beginAt(Log.truncateAfter(after.log, index), boundary)
  const reset = { ...after, log, snapshot, commit: index, handed: index, applied: index }
  const [written, write] = Next.write(reset, { truncateAfter: index, boundary })
  return [written, [...outputs, write]]
}

const restoresBeforeTheDisk = mappingOutputs((output) =>
  output._tag === "RestoreSnapshot" ? { ...output, after: 0 } : output
)

const storesBeforeTheDisk = mappingOutputs((output, { durability: { hardStateWrite, persisted } }) =>
  output._tag === "Send" && output.message._tag === "SnapshotReply"
    ? {
      ...output,
      after: hardStateWrite > persisted ? hardStateWrite : 0,
      message: { ...output.message, stored: output.message.received }
    }
    : output
)

const appliesWhatIsNotCommitted: Reduce = (state, inputs) => {
  const [after, outputs] = Engine.stepAll(state, inputs)
  const to = after.durability.durable
  if (to <= after.handed || !State.isLeader(after)) return [after, outputs]
  return [{ ...after, handed: to }, [...outputs, { _tag: "Apply", from: after.handed + 1, to }]]
}

/** Reports a proposal as committed although a different entry is at its index. */
const resolvesByIndexAlone = mappingOutputs((output) =>
  output._tag === "Superseded" ? { ...output, _tag: "Resolved" } : output
)

/** A node that has voted waits for its candidate forever. */
const waitsForCandidateForever: Reduce = (state, inputs) =>
  Engine.stepAll(
    state,
    inputs.filter(({ _tag }) => _tag !== "Timer" || state.role._tag === "Leader" || state.votedFor === undefined)
  )

/** A leader that does not probe for the matching entry after a rejection. */
const ignoresRejections: Reduce = (state, inputs) =>
  Engine.stepAll(
    state,
    inputs.filter((input) =>
      input._tag !== "Receive" || input.message._tag !== "AppendReply" || input.message.accepted ||
      input.message.term > state.term
    )
  )

export const engines: ReadonlyArray<Broken> = [
  {
    bug: "ignores its lease promise when the leader is reported down",
    reduce: ignoresPromises,
    where: Configurations.leasesWithHints,
    violation: /a read includes/,
    isSlowToFind: true
  },
  {
    bug: "derives a lease from rounds that waived it",
    reduce: leasesFromWaivedRounds,
    where: Configurations.firstLeaseWithHints,
    violation: /a read includes/,
    isSlowToFind: true
  },
  { bug: "votes twice in a term", reduce: votesTwice, where: Configurations.election, violation: /vote|one leader/ },
  {
    bug: "does not persist its vote",
    reduce: forgetsVotes,
    where: Configurations.electionWithCrashes,
    violation: /vote/
  },
  {
    bug: "grants a vote before it is durable",
    reduce: votesBeforeTheDisk,
    where: Configurations.electionOnSlowDisks,
    violation: /vote|term is durable/
  },
  {
    bug: "counts votes from older terms",
    reduce: countsOldVotes,
    where: Configurations.candidates,
    violation: /one leader|same index and term/
  },
  {
    bug: "compares logs by length only",
    reduce: longerLogWins,
    where: Configurations.longerLogs,
    violation: /committed/
  },
  {
    bug: "acknowledges entries before they are durable",
    reduce: respondsBeforeDurable,
    where: Configurations.pair,
    violation: /acknowledged/
  },
  { bug: "commits entries without a quorum", reduce: commitsAlone, where: Configurations.pair, violation: /quorum/ },
  {
    bug: "commits entries from older terms by counting replicas",
    reduce: commitsOlderTerms,
    where: Configurations.olderTerms,
    violation: /committed/,
    isSlowToFind: true
  },
  {
    bug: "counts its own non-durable entries",
    reduce: countsWhatIsNotDurable,
    where: Configurations.durability,
    violation: /quorum/
  },
  {
    bug: "commits beyond the last matching entry",
    reduce: commitsBeyondAgreement,
    where: Configurations.divergence,
    violation: /commit/
  },
  {
    bug: "acknowledges its whole log",
    reduce: acknowledgesWholeLog,
    where: Configurations.divergence,
    violation: /match the leader's log/
  },
  {
    bug: "truncates entries on a reordered message",
    reduce: truncatesWhatIsLonger,
    where: Configurations.replicationInDisorder,
    violation: /committed|quorum/
  },
  {
    bug: "serves reads without confirming leadership",
    reduce: readsWithoutQuorum,
    where: Configurations.reads,
    violation: /a read includes/
  },
  {
    bug: "has a lease that never expires",
    reduce: leasesForEver,
    where: Configurations.leases,
    violation: /a read includes/
  },
  {
    bug: "starts its lease at the response",
    reduce: leasesFromResponse,
    where: Configurations.leases,
    violation: /a read includes/,
    isSlowToFind: true
  },
  {
    bug: "keeps its lease during a leadership transfer",
    reduce: leasesDuringTransfers,
    where: Configurations.leasesInTransfers,
    violation: /a read includes/,
    isSlowToFind: true
  },
  {
    bug: "changes the voters in one step",
    reduce: changesInOneStep,
    where: Configurations.replacement,
    violation: /memberships intersect/
  },
  {
    bug: "installs a snapshot below the commit index",
    reduce: installsOldSnapshots,
    where: Configurations.snapshotsInDisorder,
    violation: /rolls back|committed/
  },
  {
    bug: "restores a snapshot before it is durable",
    reduce: restoresBeforeTheDisk,
    where: Configurations.snapshotsOnSlowDisks,
    violation: /restore/
  },
  {
    bug: "reports a snapshot chunk as stored before it is durable",
    reduce: storesBeforeTheDisk,
    where: Configurations.snapshotsOnSlowDisks,
    violation: /acknowledged snapshot bytes/
  },
  {
    bug: "lets a read request confirm the leader without the old voters",
    reduce: readsWithoutOldVoters,
    where: Configurations.readRequestsWhenDeposed,
    violation: /a read includes all entries committed before it started/
  },
  {
    bug: "applies uncommitted entries",
    reduce: appliesWhatIsNotCommitted,
    where: Configurations.pair,
    violation: /(apply|contain) only the committed entries/
  },
  {
    bug: "resolves a proposal by index only",
    reduce: resolvesByIndexAlone,
    where: Configurations.replication,
    violation: /resolved proposal is committed/
  },
  {
    bug: "waits forever for the candidate it voted for",
    reduce: waitsForCandidateForever,
    where: Configurations.election,
    violation: /liveness violated after healing/,
    isSlowToFind: true
  },
  {
    bug: "never probes after a rejection",
    reduce: ignoresRejections,
    where: Configurations.olderTerms,
    violation: /liveness violated after healing/
  }
]

/** Builds engine states and runs engine steps on them, to test individual rules. */
import {
  Describe,
  Engine,
  type Input,
  Log,
  Membership,
  type Message,
  type Output,
  Settings,
  type State
} from "effect-raft/engine"

export interface Options {
  readonly id?: string
  readonly voters?: ReadonlyArray<string>
  readonly term?: number
  readonly vote?: string
  /** The term of each entry, starting at index 1. */
  readonly terms?: ReadonlyArray<number>
  readonly commit?: number
  readonly seed?: number
  readonly settings?: Partial<Settings.Settings>
  /** The full membership, if `voters` is not enough. */
  readonly membership?: Membership.Membership
  /** The last compacted entry. The snapshot covers the log up to this index, or up to `snapshot`. */
  readonly boundary?: number
  readonly snapshot?: number
  /** The size of the snapshot in bytes. */
  readonly size?: number
  readonly incarnation?: number
}

export const membership = (voters: ReadonlyArray<string>): Membership.Membership =>
  Membership.make(voters.map((id) => ({ id, address: id })))

const entries = (terms: ReadonlyArray<number>, initial: Membership.Membership): Log.Log =>
  terms.reduce(
    (log, term, offset) => Log.append(log, [{ start: offset + 1, term }], offset + 1, []),
    Log.empty(initial)
  )

export const log = (terms: ReadonlyArray<number>, voters: ReadonlyArray<string> = []): Log.Log =>
  entries(terms, membership(voters))

const threeVoters = ["n1", "n2", "n3"]

const boundaryAt = (log: Log.Log, index: number): Log.Boundary => {
  const boundary = Log.boundaryAt(log, index)
  if (boundary === undefined) throw new Error(`the log has no entry ${index}`)
  return boundary
}

/** The state that the node recovers from disk. */
const recovered = (options: Options): State.Recovered => {
  const { boundary = 0, size = 0, snapshot = boundary, terms = [], voters = threeVoters } = options
  const hardState = { term: options.term ?? terms.at(-1) ?? 0, votedFor: options.vote }
  const whole = entries(terms, options.membership ?? membership(voters))
  if (snapshot === 0) return { hardState, log: whole }
  return {
    hardState,
    log: Log.beginAt(whole, boundaryAt(whole, boundary)),
    snapshot: { ...boundaryAt(whole, snapshot), size, checksum: size }
  }
}

/** A follower at time 0 that has not received any message. */
export const node = (options: Options = {}): State.State => {
  const { id = "n1", incarnation, seed = 1 } = options
  const settings = { ...Settings.defaults, commitDelay: 0, ...options.settings }
  const disk = recovered(options)
  const [state] = Engine.start({
    id,
    settings,
    seed,
    now: 0,
    recovered: disk,
    ...(incarnation !== undefined && { incarnation })
  })
  const commit = Math.max(options.commit ?? 0, disk.snapshot?.index ?? 0)
  return { ...state, commit, handed: commit, applied: commit, heardLeaderAt: Number.NEGATIVE_INFINITY }
}

export const step = (state: State.State, input: Input.Input) => Engine.step(state, input)

export const receiveMessage = (state: State.State, message: Message.Message, batch?: number) =>
  Engine.step(state, { _tag: "Receive", now: state.now, message, batch })

export const timer = (state: State.State, now = Engine.deadline(state)) => Engine.step(state, { _tag: "Timer", now })

/** Reports that all writes are durable. */
export const flushed = (state: State.State) =>
  Engine.step(state, { _tag: "Persisted", now: state.now, write: state.durability.issued })

export const granted = (from: string, term: number): Message.VoteReply => ({
  _tag: "VoteReply",
  from,
  term,
  granted: true
})

/** The other voters. */
const othersOf = ({ id, log }: State.State): ReadonlyArray<string> =>
  Log.membership(log).voters.filter((voter) => voter !== id)

/** Grants the node's own pre-vote, so that it becomes a candidate. */
export const campaigning = (state: State.State): State.State => {
  const [preCandidate] = timer(state)
  if (preCandidate.role._tag !== "PreCandidate") return preCandidate
  const { round } = preCandidate.role
  return othersOf(preCandidate).reduce(
    (current, from) =>
      receiveMessage(current, { _tag: "PreVoteReply", from, term: state.term, round, granted: true })[0],
    preCandidate
  )
}

/** Makes the node win the next election unanimously, with all its writes durable. */
export const leading = (options: Options = {}): State.State => {
  const candidate = flushed(campaigning(node(options)))[0]
  const winner = othersOf(candidate).reduce(
    (current, from) => receiveMessage(current, granted(from, candidate.term))[0],
    candidate
  )
  return flushed(winner)[0]
}

/** The same leader, as if lease reads had been in use since its first round. */
export const leasing = (leader: State.State): State.State => {
  const { now, role, settings } = leader
  if (role._tag !== "Leader") throw new Error(`${leader.id} is not the leader`)
  return { ...leader, role: { ...role, lease: { ...role.lease, requestedUntil: now + 2 * settings.electionTimeout } } }
}

/** Reports that the state machine has applied every entry passed to it. */
export const applied = (state: State.State): State.State =>
  Engine.step(state, { _tag: "Applied", now: state.now, index: state.handed })[0]

export const accepted = (from: string, term: number, match: number, sequence = 1): Message.AppendReply => ({
  _tag: "AppendReply",
  from,
  term,
  sequence,
  accepted: true,
  match,
  last: match,
  runs: []
})

/** Reports to the leader that a member's log matches its own up to `last`. */
export const behind = (leader: State.State, from: string, last: number): State.State => {
  const rejection = {
    ...accepted(from, leader.term, leader.log.last - 1),
    accepted: false,
    ...Log.hint(leader.log, last)
  }
  return receiveMessage(receiveMessage(leader, rejection)[0], accepted(from, leader.term, last))[0]
}

/** An `AppendEntries` message with entries of the given terms, directly after `previous`. */
export const append = (
  from: string,
  term: number,
  previous: readonly [index: number, term: number],
  terms: ReadonlyArray<number> = [],
  commit = 0
): Message.AppendEntries => {
  const [index, previousTerm] = previous
  const runs = terms.flatMap((
    each,
    offset
  ) => (terms[offset - 1] === each ? [] : [{ start: index + offset + 1, term: each }]))
  return {
    _tag: "AppendEntries",
    from,
    term,
    previous: { index, term: previousTerm },
    last: index + terms.length,
    runs,
    memberships: [],
    commit,
    sequence: 1
  }
}

/** A snapshot chunk. An empty chunk probes how many bytes the member has. */
export const chunk = (
  from: string,
  term: number,
  snapshot: Log.Snapshot,
  offset: number,
  length: number,
  sequence = 1
): Message.InstallSnapshot => ({ _tag: "InstallSnapshot", from, term, snapshot, offset, length, sequence })

/** A reply that `received` bytes of the snapshot at `index` are on the member's disk. */
export const snapshotReply = (
  from: string,
  term: number,
  index: number,
  received: number,
  fields: Partial<Message.SnapshotReply> = {}
): Message.SnapshotReply => ({
  _tag: "SnapshotReply",
  from,
  term,
  sequence: 1,
  offset: 0,
  index,
  received,
  stored: received,
  ...fields
})

/** Voters with these ids and attributes. */
export const described = (members: Readonly<Record<string, Partial<Membership.Member>>>): Membership.Membership =>
  Membership.make(Object.entries(members).map(([id, fields]) => ({ id, address: id, ...fields })))

/** Formats each output as a line. */
export const outputLines = (outputs: ReadonlyArray<Output.Output>): ReadonlyArray<string> =>
  outputs.map(Describe.output)

export const messages = (outputs: ReadonlyArray<Output.Output>): ReadonlyArray<Message.Message> =>
  outputs.flatMap((output) => (output._tag === "Send" ? [output.message] : []))

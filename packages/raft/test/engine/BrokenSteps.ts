/** States and steps that violate each invariant. */
import {
  Durability,
  type Input,
  Log,
  LogPosition,
  type Message,
  type Output,
  type Progress,
  type State
} from "effect-raft/engine"
import * as FollowerStatus from "../../src/engine/data/FollowerStatus.ts"
import {
  accepted,
  append,
  campaigning,
  flushed,
  granted,
  leading,
  membership,
  node,
  receiveMessage,
  step
} from "../fixtures/Nodes.ts"

export const follower = node({ terms: [1, 1, 1], commit: 1 })
export const candidate = flushed(campaigning(node()))[0]
export const leader = receiveMessage(leading(), accepted("n2", 1, 1))[0]

const role = <R extends State.Role["_tag"]>(state: State.State, tag: R): Extract<State.Role, { readonly _tag: R }> => {
  const isRole = (role: State.Role): role is Extract<State.Role, { readonly _tag: R }> => role._tag === tag
  if (!isRole(state.role)) throw new Error(`${state.id} is not a ${tag}`)
  return state.role
}

const leads = role(leader, "Leader")

/** A node that has lost everything after its third entry. */
const damaged: State.State = { ...follower, lost: LogPosition.make(1, 9) }

/** A node that is known to lack an entry that the candidate also lacks. */
const lacking: State.State = { ...follower, lacks: LogPosition.make(1, 10) }

const preCandidate: Message.Message = {
  _tag: "RequestVote",
  from: "n2",
  term: damaged.term,
  last: LogPosition.make(1, 9),
  isTransfer: false
}

const succeed: Message.Message = { _tag: "TimeoutNow", from: "n1", term: 1, last: LogPosition.make(1, 1) }

const granting = (message: Message.Message): Output.Output => ({ _tag: "Send", to: "n2", message, after: 0 })

/** The leader, with these fields changed in the first follower's progress. */
const withProgress = (fields: Partial<Progress.Progress>): State.State => ({
  ...leader,
  role: { ...leads, progress: leads.progress.map((each, i) => (i === 0 ? { ...each, ...fields } : each)) }
})

const sending: Progress.Sending = {
  index: 3,
  next: 4,
  received: 2,
  stored: 1,
  isProbing: false,
  movedAt: 0,
  sentIn: 1
}

/** A snapshot of the first three entries of term 1. */
const snapshot: Log.Snapshot = { index: 3, term: 1, membership: membership(["n1", "n2", "n3"]), size: 10, checksum: 7 }

/** The node, with these membership entries in its log. */
const changed = <S extends State.State>(state: S, ...memberships: ReadonlyArray<Log.MembershipEntry>): S => ({
  ...state,
  log: { ...state.log, memberships }
})

const same = membership(["n1", "n2", "n3"])
const named = { ...same, format: 1, origin: 4321 }
const transferring = {
  ...leader,
  transfer: { request: 1, term: 1, to: "n2", deadline: 9, isAsked: true }
}
const longer = { ...leader, log: Log.append(leader.log, [{ start: 2, term: 1 }], 3, []) }

const reading = (read: Pick<State.PendingRead, "sequence" | "index">): State.State => ({
  ...leader,
  role: { ...leads, reads: [{ read: 1, asker: undefined, ...read }] }
})

/** For each state invariant, states that violate only that invariant. */
export const brokenStates: Readonly<Record<string, ReadonlyArray<State.State>>> = {
  "no log entry has a term above the current term": [{ ...follower, term: 0 }],
  "the commit index is within the log": [{ ...follower, commit: 4 }],
  "the durable index is within the log": [{ ...follower, durability: { ...follower.durability, durable: 4 } }],
  "dispatched entries are committed, and applied entries were dispatched": [
    { ...follower, handed: 2 },
    { ...follower, applied: 2 }
  ],
  "the snapshot covers all compacted entries and only committed entries": [
    { ...follower, snapshot: { ...snapshot, index: 2 } },
    { ...node({ terms: [1, 1, 1], boundary: 2 }), snapshot: { ...snapshot, index: 1 } }
  ],
  "received snapshot bytes never exceed the snapshot size": [
    { ...follower, receiving: { snapshot, received: 11, writes: [] } }
  ],
  "a candidate or leader voted for itself": [{ ...candidate, votedFor: "n2" }],
  "a node records itself as the leader exactly when it has the leader role": [
    { ...leader, leader: "n2" },
    { ...follower, leader: "n1" }
  ],
  "an ineligible node is not a candidate": [{ ...candidate, log: Log.empty() }],
  "membership entries are within the log and in order": [
    changed(follower, { index: 2, membership: same }, { index: 2, membership: same }),
    changed(follower, { index: 4, membership: same }),
    changed(node({ terms: [1, 1, 1], boundary: 2 }), { index: 2, membership: same })
  ],
  "a leader's last entry is from its own term": [{ ...leader, term: 2 }],
  "a member's match index is within the leader's log and below its next index": [
    withProgress({ match: 2, next: 3 }),
    withProgress({ match: 1, next: 1 }),
    withProgress({ next: 3 })
  ],
  "snapshot bytes stored by a member never exceed bytes received, which never exceed bytes sent": [
    withProgress({ mode: "snapshot", sending: { ...sending, received: 5 } }),
    withProgress({ mode: "snapshot", sending: { ...sending, stored: 3 } }),
    withProgress({ mode: "snapshot" }),
    withProgress({ sending })
  ],
  "a node without an entry from the current epoch is not a candidate": [
    { ...candidate, term: LogPosition.nextEpoch(candidate.term) },
    { ...leader, term: LogPosition.nextEpoch(leader.term) }
  ],
  "a node under repair is not a candidate": [{ ...candidate, lost: LogPosition.make(1, 9) }],
  "a pending read waits for a started heartbeat round and an entry from the leader's own term": [
    reading({ sequence: leads.sequence + 1, index: 1 }),
    reading({ sequence: 1, index: 0 })
  ],
  "a proposal is pending only while its index is uncommitted": [
    { ...follower, waiters: [{ batch: 1, from: 1, to: 1, term: 1 }] },
    { ...follower, waiters: [{ batch: 1, from: 3, to: 2, term: 1 }] }
  ],
  "writes complete in order": [{ ...follower, durability: { ...follower.durability, persisted: 1 } }]
}

export const write = (id: number, parts: Partial<Output.Write>): Output.Write => ({
  _tag: "Write",
  write: id,
  hardState: undefined,
  truncateAfter: undefined,
  append: undefined,
  boundary: undefined,
  chunk: undefined,
  snapshot: undefined,
  ...parts
})

const send = (to: string, message: Message.Message): Output.Send => ({ _tag: "Send", to, message, after: 0 })

type Broken = readonly [
  before: State.State,
  after: State.State,
  outputs: ReadonlyArray<Output.Output>,
  inputs?: ReadonlyArray<Input.Input>
]

const shorter = { ...follower, log: Log.truncateAfter(follower.log, 2), durability: Durability.recovered(2) }
const waiting = { ...follower, waiters: [{ batch: 1, from: 2, to: 3, term: 1 }] }
const idle = { ...follower, commit: 3, handed: 3, applied: 3 }

/** The node, with its first entries compacted into a snapshot. */
const compacted = (index: number, boundary = index): State.State => ({
  ...idle,
  log: Log.beginAt(follower.log, { ...follower.log.boundary, index: boundary, term: 1 }),
  snapshot: { ...snapshot, index }
})

const snapshotted = compacted(3, 2)

const received = (message: Message.Message): Input.Input => ({ _tag: "Receive", now: 0, message, batch: undefined })

const ready = (index: number, validUntil = Number.POSITIVE_INFINITY): Output.ReadReady => ({
  _tag: "ReadReady",
  read: 1,
  index,
  validUntil
})

const chunk = (offset: number): Output.Write => write(1, { chunk: { snapshot, offset, length: 2, batch: 1 } })

const receiving = (received: number): State.State => ({ ...follower, receiving: { snapshot, received, writes: [] } })

const restore = (index: number): Output.RestoreSnapshot => ({
  _tag: "RestoreSnapshot",
  snapshot: { ...snapshot, index },
  after: 1
})

/** The leader with an uncommitted second entry, which is not durable yet. */
const writing = step(leader, { _tag: "Propose", now: leader.now, batch: 1, count: 1 })[0]
const stored = flushed(writing)[0]

const vouching = (state: State.State): State.State => ({
  ...state,
  role: { ...role(state, "Leader"), vouched: [{ index: 2, at: state.now }] }
})

/** A step that only sends a commit notice for the second entry. */
const noticing = (state: State.State, to = "n2", term = 1): Broken => [state, state, [
  { _tag: "Send", to, message: { ...append("n1", 1, [2, term]), sequence: 0 }, after: 0 }
]]

/** A restarted node whose pre-vote n2 has rejected. */
const vetoed: State.State = {
  ...follower,
  role: { _tag: "PreCandidate", round: 1, granted: ["n1", "n3"], refused: [{ from: "n2", at: 0 }] }
}

/** A leader whose first entry is in flight to n2. n3 is a witness. */
const besideWitness = leading({
  membership: { ...same, members: same.members.map((each) => each.id === "n3" ? { ...each, isWitness: true } : each) }
})

/** For each step invariant, steps that violate only that invariant. */
export const brokenSteps: Readonly<Record<string, ReadonlyArray<Broken>>> = {
  "the term and the commit, dispatched and applied indexes never decrease": [
    [{ ...idle, commit: 3 }, { ...idle, commit: 2 }, []],
    [{ ...idle, applied: 3 }, { ...idle, applied: 2 }, []]
  ],
  "a node votes at most once per term": [[
    { ...follower, votedFor: "n2" },
    { ...follower, votedFor: "n3" },
    [write(1, { hardState: { term: 1, votedFor: "n3" } })]
  ]],
  "the leader does not change within a term": [
    [{ ...follower, leader: "n2" }, { ...follower, leader: "n3" }, []]
  ],
  "within a term, a leader only appends": [[
    { ...leader, log: Log.append(leader.log, [{ start: 2, term: 1 }], 2, []) },
    leader,
    [write(1, { append: { from: 1, to: 1, runs: [], batch: undefined, memberships: [] } })]
  ]],
  "committed entries stay in the log or the snapshot": [
    [idle, { ...idle, log: shorter.log }, [
      write(1, { append: { from: 2, to: 2, runs: [], batch: 1, memberships: [] } })
    ]]
  ],
  "the log has no gaps and its terms never decrease": [[
    follower,
    { ...follower, log: { ...follower.log, runs: [{ start: 1, term: 1 }, { start: 3, term: 1 }] } },
    [write(1, { append: { from: 3, to: 3, runs: [], batch: undefined, memberships: [] } })]
  ]],
  "a leader appends a membership only after committing the previous one and an entry from its own term": [[
    changed(longer, { index: 2, membership: same }),
    changed(longer, { index: 2, membership: same }, { index: 3, membership: same }),
    [write(1, { append: { from: 3, to: 3, runs: [], batch: undefined, memberships: [] } })]
  ]],
  "quorums of consecutive memberships overlap, unless an operator forced the change": [[
    follower,
    changed(follower, { index: 3, membership: membership(["n1", "n2", "n3", "n4"]) }),
    [write(1, { append: { from: 3, to: 3, runs: [], batch: undefined, memberships: [] } })]
  ]],
  "a confirmed cluster ID never changes": [[
    { ...follower, log: { ...follower.log, boundary: { ...follower.log.boundary, membership: named } } },
    follower,
    [write(1, { append: { from: 3, to: 3, runs: [], batch: undefined, memberships: [] } })]
  ]],
  "later memberships preserve the log format and the cluster ID": [
    [
      changed(follower, { index: 2, membership: named }),
      changed(
        follower,
        { index: 2, membership: named },
        { index: 3, membership: { ...named, format: 0 } }
      ),
      [write(1, { append: { from: 3, to: 3, runs: [], batch: undefined, memberships: [] } })]
    ],
    [
      changed(follower, { index: 2, membership: named }),
      changed(
        follower,
        { index: 2, membership: named },
        { index: 3, membership: { ...named, origin: 9 } }
      ),
      [write(1, { append: { from: 3, to: 3, runs: [], batch: undefined, memberships: [] } })]
    ]
  ],
  "a truncation removes at most one membership": [[
    changed(follower, { index: 2, membership: same }, { index: 3, membership: same }),
    follower,
    [write(1, { append: { from: 3, to: 3, runs: [], batch: undefined, memberships: [] } })]
  ]],
  "a leader that has sent TimeoutNow accepts no proposals": [[
    transferring,
    { ...transferring, waiters: [{ batch: 1, from: 2, to: 2, term: 1 }] },
    [{ _tag: "Accepted", batch: 1, from: 2, to: 2, term: 1 }]
  ]],
  "a leader sends TimeoutNow only to a member that has the whole log and is not busy": [
    [leader, withProgress({ match: 0 }), [granting(succeed)]],
    [leader, withProgress({ readiness: FollowerStatus.make(0, "Work") }), [granting(succeed)]],
    [follower, follower, [granting(succeed)]]
  ],
  "every change to the term or vote is persisted": [[
    follower,
    { ...follower, term: 2 },
    [write(1, { hardState: { term: 2, votedFor: "n2" } })]
  ]],
  "every change to the log is persisted": [[follower, shorter, [write(1, { truncateAfter: 2 })]]],
  "committed entries are never truncated": [[follower, follower, [write(1, { truncateAfter: 0 })]]],
  "a message is sent only after the writes that it depends on": [[
    follower,
    { ...follower, term: 2, durability: Durability.issue(follower.durability, { last: 3, keeps: 9, hardState: true }) },
    [write(1, { hardState: { term: 2, votedFor: undefined } }), send("n2", { ...granted("n1", 2), granted: false })]
  ]],
  "a vote is granted only to a candidate whose log is as up to date as every entry known to the voter": [
    [follower, follower, [send("n2", granted("n1", 1))]],
    [
      lacking,
      lacking,
      [send("n2", granted("n1", 1))],
      [{ _tag: "Receive", now: 0, message: preCandidate, batch: undefined }]
    ]
  ],
  "a leader advances the commit index only to an entry from its own term that is durable on a quorum": [[
    { ...leader, commit: 0, handed: 0, applied: 0 },
    { ...leader, role: { ...leads, progress: [] }, handed: 0, applied: 0 },
    []
  ]],
  "entries are dispatched in order, with no gaps except those covered by a snapshot": [
    [{ ...follower, commit: 3 }, { ...follower, commit: 3, handed: 3 }, [{ _tag: "Apply", from: 3, to: 3 }]],
    [follower, { ...follower, commit: 3, handed: 3 }, [restore(2), { _tag: "Apply", from: 2, to: 3 }]],
    [follower, { ...follower, commit: 3, handed: 3 }, [restore(2)]],
    [idle, idle, [{ _tag: "Apply", from: 4, to: 3 }]]
  ],
  "the snapshot index never decreases, and a leader's snapshot is installed only above the commit index": [
    [snapshotted, { ...snapshotted, snapshot: { ...snapshot, index: 2 } }, []],
    [{ ...follower, commit: 2 }, { ...follower, commit: 3, handed: 2 }, [restore(2)]]
  ],
  "a compaction and the snapshot that covers it are persisted in one write": [
    [idle, compacted(3, 2), [write(1, { boundary: compacted(3, 2).log.boundary })]],
    [idle, compacted(3, 2), [write(1, { boundary: compacted(3).log.boundary, snapshot })]]
  ],
  "snapshot chunks are written contiguously and in order": [
    [receiving(4), receiving(8), [chunk(6)]],
    [follower, receiving(4), [chunk(2)]],
    [receiving(0), receiving(4), [chunk(0), chunk(4)]]
  ],
  "a restarted node that still defers starts no election whose pre-vote an electable voter has rejected": [
    [vetoed, vetoed, [granting({ ...preCandidate, from: "n1" })]]
  ],
  "a member that cannot lead receives an uncommitted entry only after every electable follower that keeps up": [
    [besideWitness, besideWitness, [send("n3", append("n1", 1, [0, 0], [1]))]]
  ],
  "a node under repair grants no votes": [
    [
      damaged,
      damaged,
      [granting({ _tag: "VoteReply", from: "n1", term: damaged.term, granted: true })],
      [{ _tag: "Receive", now: damaged.now, message: preCandidate, batch: undefined }]
    ],
    [damaged, damaged, [
      granting({ _tag: "PreVoteReply", from: "n1", term: damaged.term, round: 1, granted: true })
    ]]
  ],
  "a leader vouches only for a durable entry of its term, to a voter that completes a quorum, and records it": [
    noticing(vouching(writing)),
    noticing(vouching(stored), "n4"),
    noticing(vouching(stored), "n2", 0),
    noticing(stored)
  ],
  "a repair ends only when the durable log is as up to date as before the loss": [
    [damaged, follower, []],
    [
      { ...follower, lost: LogPosition.make(1, 3) },
      { ...follower, durability: { ...follower.durability, durable: 2 } },
      []
    ]
  ],
  "a resolved proposal is committed at its index and term": [
    [waiting, follower, [{ _tag: "Resolved", batch: 1, from: 2, to: 3 }]]
  ],
  "a superseded proposal was replaced by an entry from another term, or follows a committed entry from a later term": [
    [waiting, { ...follower, commit: 3 }, [{ _tag: "Superseded", batch: 1, from: 2, to: 3 }]],
    [waiting, follower, [{ _tag: "Superseded", batch: 1, from: 2, to: 3 }]]
  ],
  "every accepted proposal is pending or has exactly one outcome": [[waiting, follower, []]],
  "a lease never outlasts the quorum's election timeouts, and is not used during a transfer": [
    [leader, leader, [ready(1, leader.now + 10_000)]],
    [transferring, leader, [ready(1, leader.now + 1)]]
  ],
  "a read index comes from a leader and is at least the commit index at the time of the read": [
    [leader, leader, [ready(0)]],
    [leader, leader, [ready(2)]],
    [follower, follower, [ready(1)]],
    [
      follower,
      follower,
      [ready(1)],
      [received({ _tag: "ReadReply", from: "n2", term: 1, read: 2, round: 7, index: 1 })]
    ]
  ]
}

/** Invariants that are implied by others, so that violating one also violates those listed. */
export const implied: Readonly<Record<string, ReadonlyArray<string>>> = {
  "a node without an entry from the current epoch is not a candidate": [
    "an ineligible node is not a candidate",
    "a leader's last entry is from its own term"
  ],
  "a node under repair is not a candidate": ["an ineligible node is not a candidate"]
}

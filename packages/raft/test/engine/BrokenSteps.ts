/**
 * For each invariant, states and steps that break it.
 */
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
import { accepted, flushed, granted, hear, leading, membership, node, standing } from "../Nodes.ts"

export const follower = node({ terms: [1, 1, 1], commit: 1 })
export const candidate = flushed(standing(node()))[0]
export const leader = hear(leading(), accepted("n2", 1, 1))[0]

const role = <R extends State.Role["_tag"]>(state: State.State, tag: R): Extract<State.Role, { readonly _tag: R }> => {
  const isRole = (role: State.Role): role is Extract<State.Role, { readonly _tag: R }> => role._tag === tag
  if (!isRole(state.role)) throw new Error(`${state.id} is no ${tag}`)
  return state.role
}

const leads = role(leader, "Leader")

/** A node that has lost everything after its third entry. */
const damaged: State.State = { ...follower, lost: LogPosition.make(1, 9) }

/** A node that knows of more entries than it has, and than the candidate has. */
const lacking: State.State = { ...follower, lacks: LogPosition.make(1, 10) }

const asking: Message.Message = {
  _tag: "RequestVote",
  from: "n2",
  term: damaged.term,
  last: LogPosition.make(1, 9),
  isTransfer: false
}

const succeed: Message.Message = { _tag: "TimeoutNow", from: "n1", term: 1, last: LogPosition.make(1, 1) }

const granting = (message: Message.Message): Output.Output => ({ _tag: "Send", to: "n2", message, after: 0 })

/** The leader, with these changes to what it knows of the first follower. */
const knowing = (fields: Partial<Progress.Progress>): State.State => ({
  ...leader,
  role: { ...leads, progress: leads.progress.map((each, place) => (place === 0 ? { ...each, ...fields } : each)) }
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

/** The message with which a leader of term 1 sends its first three entries. */
const snapshot: Log.Snapshot = { index: 3, term: 1, membership: membership(["n1", "n2", "n3"]), size: 10, checksum: 7 }

/** The node, with memberships at these indexes of its log. */
const changed = <S extends State.State>(state: S, ...memberships: ReadonlyArray<Log.MembershipEntry>): S => ({
  ...state,
  log: { ...state.log, memberships }
})

const same = membership(["n1", "n2", "n3"])
const named = { ...same, format: 1, origin: 4321 }
const handingOver = {
  ...leader,
  transfer: { request: 1, term: 1, to: "n2", deadline: 9, isAsked: true }
}
const longer = { ...leader, log: Log.append(leader.log, [{ start: 2, term: 1 }], 3, []) }

const reading = (read: Pick<State.PendingRead, "sequence" | "index">): State.State => ({
  ...leader,
  role: { ...leads, reads: [{ read: 1, asker: undefined, ...read }] }
})

/** For each invariant of a state, states that break it and no other one. */
export const brokenStates: Readonly<Record<string, ReadonlyArray<State.State>>> = {
  "the log holds no term beyond the current one": [{ ...follower, term: 0 }],
  "what is committed is in the log": [{ ...follower, commit: 4 }],
  "what is durable is in the log": [{ ...follower, durability: { ...follower.durability, durable: 4 } }],
  "dispatched entries are committed, and applied entries were dispatched": [
    { ...follower, handed: 2 },
    { ...follower, applied: 2 }
  ],
  "the snapshot covers all entries that the log no longer holds, and only committed ones": [
    { ...follower, snapshot: { ...snapshot, index: 2 } },
    { ...node({ terms: [1, 1, 1], boundary: 2 }), snapshot: { ...snapshot, index: 1 } }
  ],
  "a node receives no more of a snapshot than its size": [
    { ...follower, receiving: { snapshot, received: 11, writes: [] } }
  ],
  "a candidate or leader voted for itself": [{ ...candidate, votedFor: "n2" }],
  "a node knows itself as leader exactly when it leads": [
    { ...leader, leader: "n2" },
    { ...follower, leader: "n1" }
  ],
  "a node that may not stand is no candidate": [{ ...candidate, log: Log.empty() }],
  "memberships are in the log, in order": [
    changed(follower, { index: 2, membership: same }, { index: 2, membership: same }),
    changed(follower, { index: 4, membership: same }),
    changed(node({ terms: [1, 1, 1], boundary: 2 }), { index: 2, membership: same })
  ],
  "the last entry of a leader's log is of its own term": [{ ...leader, term: 2 }],
  "a member's match index is at most the end of the leader's log, and below its next index": [
    knowing({ match: 2, next: 3 }),
    knowing({ match: 1, next: 1 }),
    knowing({ next: 3 })
  ],
  "a member has received no more of a snapshot than was sent, and stored no more than it received": [
    knowing({ mode: "snapshot", sending: { ...sending, received: 5 } }),
    knowing({ mode: "snapshot", sending: { ...sending, stored: 3 } }),
    knowing({ mode: "snapshot" }),
    knowing({ sending })
  ],
  "a node without an entry of the current epoch is no candidate": [
    { ...candidate, term: LogPosition.nextEpoch(candidate.term) },
    { ...leader, term: LogPosition.nextEpoch(leader.term) }
  ],
  "a node under repair is no candidate": [{ ...candidate, lost: LogPosition.make(1, 9) }],
  "a read waits for a heartbeat round that has begun, and for an entry of the leader's own term": [
    reading({ sequence: leads.sequence + 1, index: 1 }),
    reading({ sequence: 1, index: 0 })
  ],
  "a proposal waits only while nothing is committed at its index": [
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

/** The node, with a snapshot in the place of its first entries. */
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

/** For each invariant of a step, steps that break it and no other one. */
export const brokenSteps: Readonly<Record<string, ReadonlyArray<Broken>>> = {
  "the term and the commit, dispatched and applied indexes never fall": [
    [{ ...idle, commit: 3 }, { ...idle, commit: 2 }, []],
    [{ ...idle, applied: 3 }, { ...idle, applied: 2 }, []]
  ],
  "within a term, a vote is cast once": [[
    { ...follower, votedFor: "n2" },
    { ...follower, votedFor: "n3" },
    [write(1, { hardState: { term: 1, votedFor: "n3" } })]
  ]],
  "within a term, the leader stays the same": [
    [{ ...follower, leader: "n2" }, { ...follower, leader: "n3" }, []]
  ],
  "within a term, a leader only appends": [[
    { ...leader, log: Log.append(leader.log, [{ start: 2, term: 1 }], 2, []) },
    leader,
    [write(1, { append: { from: 1, to: 1, runs: [], batch: undefined, memberships: [] } })]
  ]],
  "committed entries stay in the log, or are in the snapshot": [
    [idle, { ...idle, log: shorter.log }, [
      write(1, { append: { from: 2, to: 2, runs: [], batch: 1, memberships: [] } })
    ]]
  ],
  "the log has no gaps, and its terms rise": [[
    follower,
    { ...follower, log: { ...follower.log, runs: [{ start: 1, term: 1 }, { start: 3, term: 1 }] } },
    [write(1, { append: { from: 3, to: 3, runs: [], batch: undefined, memberships: [] } })]
  ]],
  "a leader changes the membership only when the last change is committed, and an entry of its own term": [[
    changed(longer, { index: 2, membership: same }),
    changed(longer, { index: 2, membership: same }, { index: 3, membership: same }),
    [write(1, { append: { from: 3, to: 3, runs: [], batch: undefined, memberships: [] } })]
  ]],
  "majorities of a membership and the next one overlap, unless an operator forced it": [[
    follower,
    changed(follower, { index: 3, membership: membership(["n1", "n2", "n3", "n4"]) }),
    [write(1, { append: { from: 3, to: 3, runs: [], batch: undefined, memberships: [] } })]
  ]],
  "a node never forgets the confirmed origin of its cluster": [[
    { ...follower, log: { ...follower.log, boundary: { ...follower.log.boundary, membership: named } } },
    follower,
    [write(1, { append: { from: 3, to: 3, runs: [], batch: undefined, memberships: [] } })]
  ]],
  "later memberships in the log keep the format and the origin": [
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
  "a truncation removes one membership at most": [[
    changed(follower, { index: 2, membership: same }, { index: 3, membership: same }),
    follower,
    [write(1, { append: { from: 3, to: 3, runs: [], batch: undefined, memberships: [] } })]
  ]],
  "a leader that has asked a successor to stand accepts no proposals": [[
    handingOver,
    { ...handingOver, waiters: [{ batch: 1, from: 2, to: 2, term: 1 }] },
    [{ _tag: "Accepted", batch: 1, from: 2, to: 2, term: 1 }]
  ]],
  "a leader asks a successor to stand only when that one has the whole log, and no work to do before it can lead": [
    [leader, knowing({ match: 0 }), [granting(succeed)]],
    [leader, knowing({ readiness: FollowerStatus.make(0, "Work") }), [granting(succeed)]],
    [follower, follower, [granting(succeed)]]
  ],
  "a changed term or vote is written": [[
    follower,
    { ...follower, term: 2 },
    [write(1, { hardState: { term: 2, votedFor: "n2" } })]
  ]],
  "a changed log is written": [[follower, shorter, [write(1, { truncateAfter: 2 })]]],
  "committed entries are never truncated": [[follower, follower, [write(1, { truncateAfter: 0 })]]],
  "a message leaves only after the writes that it depends on": [[
    follower,
    { ...follower, term: 2, durability: Durability.issue(follower.durability, { last: 3, keeps: 9, hardState: true }) },
    [write(1, { hardState: { term: 2, votedFor: undefined } }), send("n2", { ...granted("n1", 2), granted: false })]
  ]],
  "a vote goes only to a candidate whose log is as up to date as all that this node knows of": [
    [follower, follower, [send("n2", granted("n1", 1))]],
    [lacking, lacking, [send("n2", granted("n1", 1))], [{ _tag: "Receive", now: 0, message: asking, batch: undefined }]]
  ],
  "a leader commits only entries of its own term that a majority has on disk, and all before them": [[
    { ...leader, commit: 0, handed: 0, applied: 0 },
    { ...leader, role: { ...leads, progress: [] }, handed: 0, applied: 0 },
    []
  ]],
  "entries are dispatched in order, without gaps except for those that a snapshot covers": [
    [{ ...follower, commit: 3 }, { ...follower, commit: 3, handed: 3 }, [{ _tag: "Apply", from: 3, to: 3 }]],
    [follower, { ...follower, commit: 3, handed: 3 }, [restore(2), { _tag: "Apply", from: 2, to: 3 }]],
    [follower, { ...follower, commit: 3, handed: 3 }, [restore(2)]],
    [idle, idle, [{ _tag: "Apply", from: 4, to: 3 }]]
  ],
  "the snapshot index never falls, and a leader's snapshot is installed only above the commit index": [
    [snapshotted, { ...snapshotted, snapshot: { ...snapshot, index: 2 } }, []],
    [{ ...follower, commit: 2 }, { ...follower, commit: 3, handed: 2 }, [restore(2)]]
  ],
  "the log's beginning and the snapshot that covers it change in one write": [
    [idle, compacted(3, 2), [write(1, { boundary: compacted(3, 2).log.boundary })]],
    [idle, compacted(3, 2), [write(1, { boundary: compacted(3).log.boundary, snapshot })]]
  ],
  "a chunk of a snapshot is written only right after the one before it": [
    [receiving(4), receiving(8), [chunk(6)]],
    [follower, receiving(4), [chunk(2)]],
    [receiving(0), receiving(4), [chunk(0), chunk(4)]]
  ],
  "a node under repair votes for nobody": [
    [
      damaged,
      damaged,
      [granting({ _tag: "VoteReply", from: "n1", term: damaged.term, granted: true })],
      [{ _tag: "Receive", now: damaged.now, message: asking, batch: undefined }]
    ],
    [damaged, damaged, [
      granting({ _tag: "PreVoteReply", from: "n1", term: damaged.term, round: 1, granted: true })
    ]]
  ],
  "a repair ends only when the durable log is as up to date as it was": [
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
  "a superseded proposal has lost its place to an entry of another term, or is behind one of a later term": [
    [waiting, { ...follower, commit: 3 }, [{ _tag: "Superseded", batch: 1, from: 2, to: 3 }]],
    [waiting, follower, [{ _tag: "Superseded", batch: 1, from: 2, to: 3 }]]
  ],
  "every accepted proposal has one outcome, or waits for it": [[waiting, follower, []]],
  "a lease ends no later than the promises of a majority, and there is none during a transfer": [
    [leader, leader, [ready(1, leader.now + 10_000)]],
    [handingOver, leader, [ready(1, leader.now + 1)]]
  ],
  "a read index comes from a leader, and is at least the commit index when the read arrived": [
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

/** Invariants that follow from others. What breaks them breaks one of those. */
export const implied: Readonly<Record<string, ReadonlyArray<string>>> = {
  "a node without an entry of the current epoch is no candidate": [
    "a node that may not stand is no candidate",
    "the last entry of a leader's log is of its own term"
  ],
  "a node under repair is no candidate": ["a node that may not stand is no candidate"]
}

/** Sample messages for `TransportTest`. */
import type { LogPosition, Membership, Message } from "effect-raft/engine"
import * as Entries from "effect-raft/Entries"
import type { Envelope, Past, Peer } from "effect-raft/Transport"
import { withoutUndefined } from "../withoutUndefined.ts"

const envelope = (message: Message.Message, entries?: Entries.Entries): Envelope => ({ message, entries })

/** A small message. */
export const vote = (from: LogPosition.NodeId, term = 1): Envelope =>
  envelope({ _tag: "VoteReply", from, term, granted: true })

/** The maximum value of a numeric message field. */
export const large = Number.MAX_SAFE_INTEGER

/** An `AppendEntries` with these entries. */
export const appendEntries = (from: LogPosition.NodeId, term: number, entries: Entries.Entries): Envelope =>
  envelope({
    _tag: "AppendEntries",
    from,
    term,
    previous: { term: 1, index: entries.first - 1 },
    last: Entries.last(entries),
    runs: entries.runs,
    memberships: Entries.memberships(entries) ?? [],
    commit: large,
    sequence: 12
  }, entries)

/** A joint configuration with every field set. */
const joint: Membership.Membership = {
  members: [
    { id: "a", address: "host:1", metadata: { zone: "é", "": "" }, priority: 0, isWitness: false, incarnation: large },
    { id: "b-é", address: "", isWitness: true, incarnation: 0 }
  ],
  voters: ["a"],
  outgoing: ["c"],
  departing: [{ id: "c", address: "ü" }],
  promoting: ["b-é"]
}

/** An `InstallSnapshot` with the bytes from `start` to `end`. */
export const chunkOf = (
  from: LogPosition.NodeId,
  term: number,
  bytes: Uint8Array,
  start: number,
  end: number
): Envelope => {
  const snapshot = { index: large, term: 1, membership: joint, size: bytes.length, checksum: 4_294_967_295 }
  const range = { offset: start, length: end - start, sequence: large }
  const message = { _tag: "InstallSnapshot", from, term, snapshot, ...range } as const
  return { message, entries: undefined, ...(end > start && { chunk: bytes.subarray(start, end) }) }
}

/** Snapshot transfer messages. Messages of the same type have different terms, so that tests can match them. */
const snapshotMessages = (from: LogPosition.NodeId): ReadonlyArray<Envelope> => {
  const whole = Uint8Array.of(0, 1, 254, 255)
  const ofWitness = { index: 1, term: 1, membership: joint, size: 0, checksum: 0 }
  const nothing = { sequence: 0, offset: 0, index: 0, received: 0, stored: 0 }
  const all = { sequence: large, offset: large, index: large, received: large, stored: large }
  return [
    chunkOf(from, 1, whole, 0, 4),
    chunkOf(from, 2, whole, 1, 3),
    chunkOf(from, 3, whole, 2, 2),
    envelope({ _tag: "InstallSnapshot", from, term: large, snapshot: ofWitness, offset: 0, length: 0, sequence: 0 }),
    envelope({ _tag: "SnapshotReply", from, term: 1, ...nothing }),
    envelope({ _tag: "SnapshotReply", from, term: large, ...all })
  ]
}

/** Messages for follower reads, and for nodes that were removed or lost their disk. */
const readAndRejectionMessages = (from: LogPosition.NodeId): ReadonlyArray<Envelope> => [
  envelope({ _tag: "RequestRead", from, term: 0, read: 0, round: 0, isLease: false }),
  envelope({ _tag: "RequestRead", from, term: large, read: large, round: large, isLease: true }),
  envelope({ _tag: "ReadReply", from, term: large, read: large, round: large, index: large }),
  envelope({ _tag: "Disowned", from, term: 1, reason: "Incarnation", incarnation: large }),
  envelope({ _tag: "Disowned", from, term: 2, reason: "Incarnation", incarnation: 0 }),
  envelope({ _tag: "Disowned", from, term: 3, reason: "Incarnation", incarnation: undefined }),
  envelope({ _tag: "Disowned", from, term: large, reason: "Epoch", incarnation: undefined })
]

/** Messages of every type, with minimum and maximum values and non-ASCII IDs. */
export const everyKind = (from: LogPosition.NodeId): ReadonlyArray<Envelope> => {
  const two = Entries.concat([
    Entries.commands(8, 2, [Uint8Array.of(1, 2, 3), new Uint8Array(0)]),
    Entries.commands(10, 4, [Uint8Array.of(255)])
  ])
  const changing = Entries.concat([Entries.membership(11, 4, joint), Entries.commands(12, 4, [Uint8Array.of(9)])])
  const runs = [{ start: 1, term: 1 }, { start: 7, term: 3 }]
  const position = { term: large, index: large }
  const heartbeat = { previous: { term: 0, index: 0 }, last: 0, runs: [], memberships: [], commit: 0, sequence: 1 }
  const commitNotice = { ...heartbeat, previous: { term: 4, index: 9 }, last: 9, commit: 8, sequence: 0 }
  return [
    envelope({ _tag: "RequestPreVote", from, term: large, last: position, round: 4_294_967_295 }),
    envelope({ _tag: "PreVoteReply", from, term: 0, round: 0, granted: false }),
    envelope({ _tag: "RequestVote", from, term: 5, last: { term: 0, index: 0 }, isTransfer: false }),
    envelope({ _tag: "RequestVote", from, term: large, last: position, isTransfer: true }),
    envelope({ _tag: "TimeoutNow", from, term: 5, last: { term: 5, index: large } }),
    envelope({ _tag: "VoteReply", from, term: 5, granted: true }),
    envelope({ _tag: "AppendEntries", from, term: 1, ...heartbeat }),
    envelope({ _tag: "AppendEntries", from, term: 4, ...commitNotice }),
    appendEntries(from, 4, two),
    appendEntries(from, 5, changing),
    appendEntries(from, 6, Entries.withhold(changing)),
    envelope({
      _tag: "AppendReply",
      from,
      term: 5,
      sequence: large,
      accepted: true,
      match: large,
      last: large,
      runs: []
    }),
    envelope({ _tag: "AppendReply", from, term: 6, sequence: 0, accepted: false, match: 9, last: 8, runs }),
    ...snapshotMessages(from),
    ...readAndRejectionMessages(from)
  ]
}

/** Returns what the node reads of an envelope, as plain data for comparison. */
export const plain = (found: Envelope | undefined): unknown => {
  const entries = found?.entries
  return withoutUndefined({
    message: found?.message,
    entries: entries && { first: entries.first, runs: entries.runs, ends: entries.ends, bytes: [...entries.bytes] },
    chunk: [...found?.chunk ?? []]
  })
}

/** Returns the fields of `Past`, for comparison. */
export const plainPast = (past: Past | undefined): Past | undefined =>
  past && { origin: past.origin, founders: past.founders }

/** Returns the fields of `Peer`, for comparison. A transport may keep fields of its own in the same object. */
export const plainPeer = ({ attributes, id, incarnation, past }: Peer): unknown =>
  withoutUndefined({ id, incarnation, attributes, past: plainPast(past) })

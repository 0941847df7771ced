/**
 * A simulated node: engine state, a disk, a state machine and payloads.
 *
 * Payloads are short strings. They move from a request or message into the log, and from a leader's log into its
 * messages. `EngineCluster` schedules the node's work.
 */
import {
  Describe,
  type Input,
  Log,
  type LogPosition,
  Membership,
  type Message,
  type Output,
  type State
} from "effect-raft/engine"
import type * as ClusterInvariants from "../../ClusterInvariants.ts"
import * as Disk from "./disk.ts"
import * as StateMachine from "./stateMachine.ts"

/** A message in flight, with its entries or the bytes of its snapshot chunk. */
export interface Flight {
  readonly to: LogPosition.NodeId
  readonly message: Message.Message
  readonly entries: ReadonlyArray<Disk.Entry>
  /** The sender's disk ID, if disk IDs are enabled. */
  readonly incarnation?: number | undefined
  /** The sender's cluster ID and initial members, if cluster IDs are enabled. */
  readonly past?: Input.Receive["past"]
  /** The entries covered by the snapshot, for the invariants. */
  readonly covered?: ReadonlyArray<Disk.Entry>
}

/** A message that is sent once the write `after` is durable. */
export interface Held extends Flight {
  readonly after: number
}

/** The contents of a batch. `first` is its first index, or undefined for proposals, which have no index yet. */
export interface Payload {
  readonly first: LogPosition.Index | undefined
  readonly contents: ReadonlyArray<Omit<Disk.Entry, "term">>
}

/** The mutable state of a simulated node. */
export interface Node extends ClusterInvariants.Observed {
  isUp: boolean
  state: State.State
  entries: ReadonlyArray<Disk.Entry>
  stored: Disk.Stored
  contents: ReadonlyArray<Disk.Entry>
  /** The disk ID, if disk IDs are enabled. */
  incarnation: number | undefined
  disk: Disk.Disk
  machine: StateMachine.Machine
  isDiskSlow: boolean
  isApplySlow: boolean
  isSnapshotSlow: boolean
  /** Selects a snapshot encoding: different values encode the same state in different bytes. */
  dialect: number
  held: ReadonlyArray<Held>
  /** The entries covered by each received snapshot, by snapshot position. */
  readonly covered: Map<string, ReadonlyArray<Disk.Entry>>
  readonly payloads: Map<State.Handle, Payload>
  readonly seed: number
}

/** The initial state of a node, as if it had run before. */
export interface Birth {
  readonly id: LogPosition.NodeId
  /** The initial membership. Empty for a joining node. */
  readonly membership: Membership.Membership
  readonly hardState: State.HardState
  readonly entries: ReadonlyArray<Disk.Entry>
  readonly commit: LogPosition.Index
  /** `snapshot` is the last index in the node's snapshot, if it has one. `first` is the first index in its log. */
  readonly snapshot?: LogPosition.Index
  readonly first?: LogPosition.Index
}

/** Returns the membership in effect at an index of an uncompacted log. */
const membershipAt = (initial: Membership.Membership, entries: ReadonlyArray<Disk.Entry>, index: number) =>
  entries.slice(0, index).findLast(({ membership }) => membership !== undefined)?.membership ?? initial

/** Returns the initial contents of a node's disk. */
export const born = ({ entries, first = 1, hardState, membership, snapshot = 0 }: Birth): Disk.Stored => {
  if (snapshot === 0) return { hardState, membership, entries }
  const at = (index: number) => ({
    index,
    term: entries[index - 1]?.term ?? 0,
    membership: membershipAt(membership, entries, index)
  })
  const { bytes, checksum, size } = StateMachine.writeDown(entries.slice(0, snapshot), 0)
  const kept: Disk.StoredSnapshot = { ...at(snapshot), size, checksum, bytes }
  const { index, membership: initial, term } = at(first - 1)
  return { hardState, membership: initial, entries, snapshot: kept, ...(index > 0 && { boundary: { index, term } }) }
}

/** Builds an entry that the leader generates: the no-op that starts its term, or a membership. */
const ownContent = (node: Node, term: number, membership: Membership.Membership | undefined): Disk.Entry =>
  membership === undefined
    ? { term, content: `noop ${node.id}@${term}` }
    : { term, content: `members ${Describe.members(membership)}${originOf(membership)}`, membership }

const originOf = ({ origin }: Membership.Membership): string => origin === undefined ? "" : ` of cluster ${origin}`

/**
 * Returns the entries of an append. A received entry, even a membership entry, is copied from its message. The
 * invariants can then check the engine's log metadata against an independent copy.
 */
export const contentsOf = (node: Node, append: Output.Append): ReadonlyArray<Disk.Entry> => {
  const { batch, from, memberships, runs, to } = append
  const payload = batch === undefined ? undefined : node.payloads.get(batch)
  return Array.from({ length: to - from + 1 }, (_, offset) => {
    const index = from + offset
    const term = runs.findLast((run) => run.start <= index)?.term ?? 0
    if (batch === undefined) {
      return ownContent(
        node,
        term,
        memberships.find((entry) => entry.index === index)?.membership
      )
    }
    const content = payload?.contents[payload.first === undefined ? offset : index - payload.first]
    if (content === undefined) throw new Error(`${node.id} appends index ${index}, but received no payload for it`)
    return { ...content, term }
  })
}

/** Returns the bytes of a received chunk. */
const bytesOf = (node: Node, { batch, length }: Output.Chunk): ReadonlyArray<Disk.Entry> => {
  const bytes = batch === undefined ? [] : node.payloads.get(batch)?.contents ?? []
  if (bytes.length !== length) {
    throw new Error(`${node.id} stores a chunk of ${length} bytes, but received ${bytes.length}`)
  }
  return bytes.map((byte) => ({ term: 0, ...byte }))
}

/** Queues a write on the disk, and applies it to the in-memory log. */
export const submit = (node: Node, write: Output.Write): void => {
  const { append, boundary, chunk, snapshot, truncateAfter } = write
  const entries = append === undefined ? [] : contentsOf(node, append)
  const bytes = chunk === undefined ? [] : bytesOf(node, chunk)
  const receivedEntries = snapshot === undefined ? [] : node.covered.get(Describe.position(snapshot)) ?? []
  const covered = snapshot?.size === 0 ? receivedEntries.map(Disk.withhold) : receivedEntries
  node.disk = Disk.submit(node.disk, { write, entries, bytes, covered })
  const left = truncateAfter === undefined ? node.entries : node.entries.slice(0, truncateAfter)
  const kept = Disk.beginAt(left, boundary, covered)
  node.entries = entries.length === 0 ? kept : [...kept, ...entries]
}

/** Reads the bytes of a chunk from the disk. */
const chunkOf = (node: Node, { length, offset, snapshot }: Message.InstallSnapshot): ReadonlyArray<Disk.Entry> => {
  if (length === 0) return []
  const { snapshot: kept, taken } = node.disk.stored
  const bytes = [kept, taken].find((each) =>
    each?.index === snapshot.index && each.size === snapshot.size && each.checksum === snapshot.checksum
  )?.bytes
  if (bytes === undefined) {
    throw new Error(`${node.id} sends a snapshot at index ${snapshot.index} that it does not have`)
  }
  return bytes.slice(offset, offset + length)
}

/** Attaches the entries or snapshot bytes to an outgoing message. */
export const flightOf = (node: Node, { message, to }: Output.Send): Flight => {
  const flight = { to, message, incarnation: node.incarnation, entries: [] }
  if (message._tag === "InstallSnapshot") {
    return { ...flight, entries: chunkOf(node, message), covered: node.entries.slice(0, message.snapshot.index) }
  }
  if (message._tag !== "AppendEntries") return flight
  const { log } = node.state
  if (message.runs.length > 0 && message.previous.index < log.boundary.index) {
    throw new Error(`${node.id} sends entries that it has compacted`)
  }
  const entries = node.entries.slice(message.previous.index, message.last)
  return {
    ...flight,
    entries: Membership.isWitness(Log.membershipOf(log, to), to) ? entries.map(Disk.withhold) : entries
  }
}

/** Reads the snapshot for the state machine. A witness has only the terms of the entries. */
export const restorable = ({ disk: { stored }, entries }: Node) => (index: LogPosition.Index) => {
  const { snapshot } = stored
  if (snapshot?.index !== index) return undefined
  return snapshot.size === 0 ? entries.slice(0, index).map(Disk.withhold) : snapshot.bytes.slice(0, index)
}

/** Returns the state machine task for an output, or undefined if there is none. */
export const taskOf = (node: Node, output: Output.Output): StateMachine.Task | undefined => {
  switch (output._tag) {
    case "Apply":
      return { _tag: "Apply", from: output.from, entries: node.entries.slice(output.from - 1, output.to) }
    case "RestoreSnapshot":
      return { _tag: "Restore", snapshot: output.snapshot, after: output.after }
    case "TakeSnapshot":
      return { _tag: "Take", index: output.index }
    default:
      return undefined
  }
}

/** Returns the input for a received message. Its entries or bytes get the handle `batch`. */
export const received = (node: Node, flight: Flight, now: number, batch: State.Handle): Input.Receive => {
  const { covered, entries, incarnation, message, past } = flight
  const ids = { ...(incarnation !== undefined && { incarnation }), ...(past !== undefined && { past }) }
  if (message._tag === "InstallSnapshot" && covered !== undefined) {
    node.covered.set(Describe.position(message.snapshot), covered)
  }
  if (entries.length === 0) return { _tag: "Receive", now, message, batch: undefined, ...ids }
  const first = message._tag === "AppendEntries" ? message.previous.index + 1 : undefined
  node.payloads.set(batch, { first, contents: entries })
  const bytes = entries.reduce((sum, entry) => sum + (entry.bytes ?? 0), 0)
  return { _tag: "Receive", now, message, batch, ...ids, ...(bytes > 0 && { bytes }) }
}

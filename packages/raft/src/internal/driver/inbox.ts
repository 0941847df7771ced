/**
 * The inbox buffers the inputs for the next loop iteration: messages from peers, and reports from this node's tasks.
 *
 * Messages are bounded by count and by bytes; the excess is dropped, as a network might do. Reports from the log
 * writer, the applier and the message sender are never dropped. They are cumulative ("applied up to index 7"), so the
 * inbox stores one number for each. The node takes one snapshot at a time, so there is at most one snapshot report.
 */
import type { WriteId } from "../../engine/data/Durability.ts"
import type { Input } from "../../engine/data/Input.ts"
import type { Index, NodeId } from "../../engine/data/LogPosition.ts"
import type { Message } from "../../engine/data/Message.ts"
import type { Handle } from "../../engine/data/State.ts"
import type { Entries } from "../../Entries.ts"
import type { SnapshotTaken } from "../../Storage.ts"
import type { Envelope, Past } from "../../Transport.ts"
import { hasCapacity, type Limits } from "../primitives/batchLimits.ts"

/** A message, with its sender's disk ID (`incarnation`) and last reported cluster ID (`past`). */
interface Arrival {
  readonly envelope: Envelope
  readonly incarnation: number
  readonly past: Past | undefined
}

const sizeOf = ({ chunk, entries }: Envelope): number => (entries?.bytes.length ?? 0) + (chunk?.length ?? 0)

/**
 * How the inbox wakes the loop. The `awaits…` functions return whether an input is urgent for the engine. Other inputs
 * stay buffered until something else wakes the loop.
 */
export interface Listener {
  readonly wake: () => void
  readonly awaitsMessage: (message: Message) => boolean
  readonly awaitsDisk: () => boolean
  readonly awaitsMachine: () => boolean
}

export class Inbox {
  /** How many messages were dropped because the node was at capacity. */
  lost = 0
  private readonly limits: Limits
  private isWoken = false
  private listener: Listener | undefined
  private messages: Array<Arrival> = []
  private bytes = 0
  /** The messages of the last `drain`. Their payloads are needed until the iteration ends. */
  private drained: ReadonlyArray<Arrival> = []
  private newestWrite: WriteId = 0
  private newestApplied: Index = 0
  private taken: (SnapshotTaken & { readonly index: Index; readonly isFailed?: boolean }) | undefined
  private readonly entriesUnsent = new Map<NodeId, Index>()
  private readonly entriesUnreadable = new Map<NodeId, Index>()
  private readonly chunksUnsent = new Map<NodeId, number>()
  private readonly peersDown = new Set<NodeId>()

  constructor(maxMessages: number, maxBytes: number) {
    this.limits = { count: maxMessages, bytes: maxBytes }
  }

  /** Schedules a loop iteration, even if the inbox is empty. */
  readonly wake = (): void => {
    if (this.isWoken) return
    this.isWoken = true
    this.listener?.wake()
  }

  /** Registers the loop. Inputs that arrive earlier are buffered for its first iteration. */
  listen(listener: Listener): void {
    this.listener = listener
  }

  /** Returns whether `wake` was called since the last call, and resets the flag. */
  takeWakeup(): boolean {
    const { isWoken } = this
    this.isWoken = false
    return isWoken
  }

  /** Buffers a message, or drops it if the inbox is full. `incarnation` is the sender's disk ID. */
  message(envelope: Envelope, incarnation: number, past: Past | undefined): void {
    // Drop any pending report that the sender is down, because the message shows that it has reconnected.
    if (this.peersDown.size > 0) this.peersDown.delete(envelope.message.from)
    const size = sizeOf(envelope)
    if (!hasCapacity(this.limits, this.messages.length, this.bytes, size)) {
      this.lost++
      return
    }
    this.messages.push({ envelope, incarnation, past })
    this.bytes += size
    if (this.listener?.awaitsMessage(envelope.message) !== false) this.wake()
  }

  readonly persisted = (write: WriteId): void => {
    this.newestWrite = write
    if (this.listener?.awaitsDisk() !== false) this.wake()
  }

  readonly applied = (index: Index): void => {
    this.newestApplied = index
    if (this.listener?.awaitsMachine() !== false) this.wake()
  }

  /** Reports that the entries for `to`, starting at `from`, were not sent. */
  readonly unsent = (to: NodeId, from: Index): void => {
    this.entriesUnsent.set(to, Math.min(from, this.entriesUnsent.get(to) ?? from))
    this.wake()
  }

  /** Reports that the entries for `to`, starting at `from`, cannot be read. */
  readonly unreadable = (to: NodeId, from: Index): void => {
    this.entriesUnreadable.set(to, from)
    this.wake()
  }

  /** Reports that the chunks for `to`, starting at `offset`, were not sent. */
  readonly chunkUnsent = (to: NodeId, offset: number): void => {
    this.chunksUnsent.set(to, Math.min(offset, this.chunksUnsent.get(to) ?? offset))
    this.wake()
  }

  /** Reports that a peer's process seems to have died. */
  readonly peerDown = (peer: NodeId): void => {
    this.peersDown.add(peer)
    this.wake()
  }

  readonly snapshotTaken = (index: Index, { checksum, size }: SnapshotTaken): void => {
    this.taken = { index, size, checksum }
    this.wake()
  }

  readonly snapshotFailed = (index: Index): void => {
    this.taken = { index, size: 0, checksum: 0, isFailed: true }
    this.wake()
  }

  /** Removes and returns all buffered inputs, in the order in which the engine must process them. */
  drain(now: number): Array<Input> {
    const inputs: Array<Input> = []
    if (this.newestWrite > 0) inputs.push({ _tag: "Persisted", now, write: this.newestWrite })
    if (this.newestApplied > 0) inputs.push({ _tag: "Applied", now, index: this.newestApplied })
    // Check the sizes first, because iterating or clearing even an empty map allocates.
    if (this.entriesUnsent.size + this.entriesUnreadable.size + this.chunksUnsent.size > 0) {
      for (const [to, from] of this.entriesUnsent) inputs.push({ _tag: "Unsent", now, to, from })
      for (const [to, from] of this.entriesUnreadable) {
        inputs.push({ _tag: "Unsent", now, to, from, isUnreadable: true })
      }
      for (const [to, offset] of this.chunksUnsent) inputs.push({ _tag: "ChunkUnsent", now, to, offset })
      this.entriesUnsent.clear()
      this.entriesUnreadable.clear()
      this.chunksUnsent.clear()
    }
    if (this.taken !== undefined) inputs.push({ _tag: "SnapshotTaken", now, ...this.taken })
    this.messages.forEach((arrival, i) => inputs.push(received(arrival, -1 - i, now)))
    if (this.peersDown.size > 0) {
      for (const peerDown of this.peersDown) inputs.push({ _tag: "Timer", now, peerDown })
      this.peersDown.clear()
    }
    this.drained = this.messages
    this.newestWrite = 0
    this.newestApplied = 0
    this.taken = undefined
    this.messages = []
    this.bytes = 0
    return inputs
  }

  /** The entries of a message from the last `drain`. Message handles are negative; proposal handles are not. */
  entries(handle: Handle): Entries | undefined {
    // Skip the lookup for a proposal handle. It would give a negative array index, which is slow.
    return handle < 0 ? this.drained[-1 - handle]?.envelope.entries : undefined
  }

  /** The snapshot chunk of a message from the last `drain`. */
  chunk(handle: Handle): Uint8Array | undefined {
    return this.drained[-1 - handle]?.envelope.chunk
  }
}

const received = ({ envelope, incarnation, past }: Arrival, handle: Handle, now: number): Input => {
  const { chunk, entries, message } = envelope
  const batch = entries === undefined && chunk === undefined ? undefined : handle
  return { _tag: "Receive", now, message, batch, bytes: sizeOf(envelope), incarnation, past }
}

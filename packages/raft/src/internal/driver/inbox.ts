/**
 * Keeps everything that the loop will hear in its next turn: messages of other nodes, and reports of the node's own
 * tasks.
 *
 * Messages are bounded, in number and in bytes. Those beyond the bounds are lost, as on a network. Reports of the
 * writer, the applier and the sender are cumulative, so one number for each is enough, and none is ever refused. The
 * node takes one snapshot at a time, so there is one report of it at most.
 */
import type { WriteId } from "../../engine/data/Durability.ts"
import type { Input } from "../../engine/data/Input.ts"
import type { Index, NodeId } from "../../engine/data/LogPosition.ts"
import type { Message } from "../../engine/data/Message.ts"
import type { Handle } from "../../engine/data/State.ts"
import type { Entries } from "../../Entries.ts"
import type { SnapshotTaken } from "../../Storage.ts"
import type { Envelope, Past } from "../../Transport.ts"
import { hasRoom, type Limits } from "../primitives/batchLimits.ts"

/** A message, the disk of its sender, and what the sender last told of its cluster. */
interface Arrival {
  readonly envelope: Envelope
  readonly incarnation: number
  readonly past: Past | undefined
}

const sizeOf = ({ chunk, entries }: Envelope): number => (entries?.bytes.length ?? 0) + (chunk?.length ?? 0)

/**
 * How the inbox wakes the loop. Some arrivals are not urgent for the engine: the inbox keeps them until something else
 * wakes the loop. The `awaits…` functions tell which arrivals are urgent.
 */
export interface Listener {
  readonly wake: () => void
  readonly awaitsMessage: (message: Message) => boolean
  readonly awaitsDisk: () => boolean
  readonly awaitsMachine: () => boolean
}

export class Inbox {
  /** How many messages have found no room. */
  lost = 0
  private readonly limits: Limits
  private hasNews = false
  private listener: Listener | undefined
  private messages: Array<Arrival> = []
  private bytes = 0
  /** The messages of the last `drain`. Their payloads are needed until the turn ends. */
  private carried: ReadonlyArray<Arrival> = []
  private newestWrite: WriteId = 0
  private newestApplied: Index = 0
  private taken: (SnapshotTaken & { readonly index: Index; readonly isFailed?: boolean }) | undefined
  private readonly entriesUnsent = new Map<NodeId, Index>()
  private readonly chunksUnsent = new Map<NodeId, number>()

  constructor(maxMessages: number, maxBytes: number) {
    this.limits = { count: maxMessages, bytes: maxBytes }
  }

  /** Makes the loop take a turn, even if the inbox is empty. */
  readonly wake = (): void => {
    if (this.hasNews) return
    this.hasNews = true
    this.listener?.wake()
  }

  /** Sets the loop to wake. The inbox keeps what arrives earlier for the loop's first turn. */
  listen(listener: Listener): void {
    this.listener = listener
  }

  /** Whether `wake` was called since the last call of this function. */
  takeNews(): boolean {
    const { hasNews } = this
    this.hasNews = false
    return hasNews
  }

  /** Keeps a message, or drops it if the inbox is full. `incarnation` names the disk of the sender. */
  message(envelope: Envelope, incarnation: number, past: Past | undefined): void {
    const size = sizeOf(envelope)
    if (!hasRoom(this.limits, this.messages.length, this.bytes, size)) {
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

  /** Entries for `to` from `from` on were not sent. */
  readonly unsent = (to: NodeId, from: Index): void => {
    this.entriesUnsent.set(to, Math.min(from, this.entriesUnsent.get(to) ?? from))
    this.wake()
  }

  /** The chunk for `to` at `offset` was not sent, and neither were the chunks behind it. */
  readonly chunkUnsent = (to: NodeId, offset: number): void => {
    this.chunksUnsent.set(to, Math.min(offset, this.chunksUnsent.get(to) ?? offset))
    this.wake()
  }

  readonly snapshotTaken = (index: Index, { checksum, size }: SnapshotTaken): void => {
    this.taken = { index, size, checksum }
    this.wake()
  }

  /** The snapshot at `index` could not be taken. */
  readonly snapshotFailed = (index: Index): void => {
    this.taken = { index, size: 0, checksum: 0, isFailed: true }
    this.wake()
  }

  /** Returns everything that has come, in the order in which the engine must hear it. */
  drain(now: number): Array<Input> {
    const inputs: Array<Input> = []
    if (this.newestWrite > 0) inputs.push({ _tag: "Persisted", now, write: this.newestWrite })
    if (this.newestApplied > 0) inputs.push({ _tag: "Applied", now, index: this.newestApplied })
    for (const [to, from] of this.entriesUnsent) inputs.push({ _tag: "Unsent", now, to, from })
    for (const [to, offset] of this.chunksUnsent) inputs.push({ _tag: "ChunkUnsent", now, to, offset })
    if (this.taken !== undefined) inputs.push({ _tag: "SnapshotTaken", now, ...this.taken })
    this.messages.forEach((arrival, place) => inputs.push(received(arrival, -1 - place, now)))
    this.carried = this.messages
    this.newestWrite = 0
    this.newestApplied = 0
    this.taken = undefined
    this.messages = []
    this.bytes = 0
    // Clearing a map allocates a new table, and these maps are nearly always empty.
    if (this.entriesUnsent.size > 0) this.entriesUnsent.clear()
    if (this.chunksUnsent.size > 0) this.chunksUnsent.clear()
    return inputs
  }

  /**
   * The entries of a message of the last `drain`. The handles of messages are negative, and those of proposals are not.
   */
  entries(handle: Handle): Entries | undefined {
    // An array looks up a negative index as a property by name, which is slow.
    return handle < 0 ? this.carried[-1 - handle]?.envelope.entries : undefined
  }

  /** The chunk of a snapshot in a message of the last `drain`. */
  chunk(handle: Handle): Uint8Array | undefined {
    return this.carried[-1 - handle]?.envelope.chunk
  }
}

const received = ({ envelope, incarnation, past }: Arrival, handle: Handle, now: number): Input => {
  const { chunk, entries, message } = envelope
  const batch = entries === undefined && chunk === undefined ? undefined : handle
  return { _tag: "Receive", now, message, batch, bytes: sizeOf(envelope), incarnation, past }
}

/**
 * The newest changes of a node's state, for all consumers.
 *
 * All consumers share one list. It keeps the batches as the node has applied them, so a command costs next to nothing
 * here. When the list is full, it drops the oldest batches. A reader names the place up to which it has seen all
 * changes. If the list has dropped later ones, the reader gets `Missed`.
 */
import type { Run } from "../../../engine/data/Log.ts"
import type { Index, LogPosition, Term } from "../../../engine/data/LogPosition.ts"
import type { Command } from "../../../StateMachine.ts"
import type { PackedCommands } from "../../driver/packedCommands.ts"
import { weightOf } from "../../primitives/sizeEstimate.ts"

/**
 * A place in the history of a cluster: right after the entry at `index`, or with `isBefore` right before it. Entries
 * with the same index are the same only if `origin` and `term` agree, too.
 */
export interface Place extends LogPosition {
  /** The number of the cluster. A cluster that was restored from a backup has a new number. */
  readonly origin: number
  readonly isBefore?: true
}

interface Due {
  readonly now: number
  /** Undefined for a state without parts. */
  readonly parts: ReadonlyArray<string> | undefined
}

/** A command that was applied, or a change that was due. */
export type Event =
  | { readonly _tag: "Command"; readonly at: Place; readonly command: Command; readonly reply: unknown }
  | { readonly _tag: "Due"; readonly at: Place; readonly due: Due }

/** What has changed after a place. */
export type Page =
  | { readonly _tag: "Missed"; readonly at: Place }
  /** `at` says up to where these are all. `isFull` says that there may be more already. */
  | { readonly _tag: "Events"; readonly events: ReadonlyArray<Event>; readonly at: Place; readonly isFull: boolean }

/** Entries that were applied together. */
export interface AppliedEntries {
  readonly first: Index
  readonly last: Index
  /** The terms of the entries, from `first` on. */
  readonly runs: ReadonlyArray<Run>
  /**
   * The time when the state changed by itself before these entries, and which parts of it; undefined if nothing was
   * due.
   */
  readonly due: Due | undefined
  readonly commands: PackedCommands
  readonly replies: ReadonlyArray<unknown>
  /** How much memory the commands take. */
  readonly bytes: number
}

/** How many of the newest changes the list keeps. It drops only whole batches, so it may have some more. */
const maxChanges = 4096
/**
 * How many more changes the list collects before it drops old ones. Dropping them one by one would cost more than all
 * the rest.
 */
const slack = 1024
/** How many bytes the commands in the list may take, and their replies. */
const maxBytes = 16 * 1024 * 1024
const maxReplyBytes = 32 * 1024 * 1024

/**
 * How many bytes of commands and replies a page has at most, unless a single change has more. The list cuts a batch
 * with larger replies into several, so that it need not drop all of them at once.
 */
const maxPageBytes = 1024 * 1024

const start: LogPosition = { term: 0, index: 0 }

/** A batch as the list keeps it. */
interface Kept extends AppliedEntries {
  readonly replyBytes: number
}

const sizeOf = ({ commands }: Kept): number => Math.max(1, commands.length)

const sizeOfEvent = (event: Event): number =>
  event._tag === "Command" ? event.command.payload.length + weightOf(event.reply) : 0

/** The term of the entry at `index`, which is in the batch or behind it. */
export const termIn = ({ runs }: Pick<AppliedEntries, "runs">, index: Index): Term =>
  // Quicker: nearly all batches have one run.
  runs.length === 1 ? runs[0]?.term ?? 0 : runs.findLast((run) => run.start <= index)?.term ?? 0

/** Cuts a batch where its replies exceed `maxPageBytes`. */
const cut = (batch: AppliedEntries): ReadonlyArray<Kept> => {
  const { commands, replies } = batch
  const pieces: Array<Kept> = []
  let from = 0
  let bytes = 0
  for (let place = 0; place < replies.length; place++) {
    const more = weightOf(replies[place])
    // Untested: without the first condition there would also be an empty piece.
    if (bytes > 0 && bytes + more > maxPageBytes) {
      pieces.push(keptOf(pieceOf(batch, from, place), bytes))
      from = place
      bytes = 0
    }
    bytes += more
  }
  // Quicker: in the usual case the batch stays as it is.
  pieces.push(keptOf(from === 0 ? batch : pieceOf(batch, from, commands.length), bytes))
  return pieces
}

/** A batch may have more fields, which the list does not keep. */
const keptOf = ({ bytes, commands, due, first, last, replies, runs }: AppliedEntries, replyBytes: number): Kept => ({
  first,
  last,
  runs,
  due,
  commands,
  replies,
  bytes,
  replyBytes
})

/** The commands of a batch from one place up to another one, with the entries before each of them. */
const pieceOf = (batch: AppliedEntries, from: number, to: number): AppliedEntries => {
  const commands = batch.commands.slice(from, to)
  const endOf = (place: number) => place === 0 ? batch.first - 1 : batch.commands.indexOf(place - 1)
  return {
    first: endOf(from) + 1,
    last: endOf(to),
    runs: batch.runs,
    due: from === 0 ? batch.due : undefined,
    commands,
    replies: batch.replies.slice(from, to),
    bytes: batch.bytes * commands.length / batch.commands.length
  }
}

export class RecentChanges {
  /** Tells the number of the cluster; see `Place`. */
  originOf: () => number = () => 0
  private batches: Array<Kept> = []
  private size = 0
  private bytes = 0
  private replyBytes = 0
  /** The list no longer has the changes up to here. */
  private floor = start
  private last = start

  add(batch: AppliedEntries): void {
    const { commands, due, last } = batch
    const before = this.last
    this.last = { term: termIn(batch, last), index: last }
    // A batch without changes is kept only if it begins a term. By the terms, `isGone` recognizes a reader from another
    // history.
    if (commands.length === 0 && due === undefined && this.last.term === before.term) return
    for (const piece of cut(batch)) {
      this.batches.push(piece)
      this.size += sizeOf(piece)
      this.bytes += piece.bytes
      this.replyBytes += piece.replyBytes
    }
    if (this.size >= maxChanges + slack || this.isHeavy) this.trim()
  }

  private get isHeavy(): boolean {
    return this.bytes > maxBytes || this.replyBytes > maxReplyBytes
  }

  /** A snapshot has replaced the state. This node does not know the changes that led to it. */
  restored({ index, term }: LogPosition): void {
    this.batches = []
    this.size = 0
    this.bytes = 0
    this.replyBytes = 0
    this.floor = { index, term }
    this.last = this.floor
  }

  /** Returns at most `most` changes after a place. Without a place it begins with the first entry of the log. */
  read(after: Place | undefined, most: number): Page {
    const origin = this.originOf()
    const from = after ?? { ...start, origin }
    // A node that starts does not know yet which cluster it belongs to.
    if (this.last.index === 0) return { _tag: "Events", events: [], at: from, isFull: false }
    const here = { origin, ...this.last }
    if (this.isGone(from, origin)) return { _tag: "Missed", at: here }
    const events: Array<Event> = []
    let bytes = 0
    // Quicker: most readers have seen all but the last batches.
    const unseen = this.batches.slice(this.batches.findLastIndex(({ last }) => last < from.index) + 1)
    for (const batch of unseen) {
      for (const event of eventsOf(batch, from, origin)) {
        const end = events[events.length - 1]
        bytes += sizeOfEvent(event)
        if (end !== undefined && (events.length === most || bytes > maxPageBytes)) {
          return { _tag: "Events", events, at: end.at, isFull: true }
        }
        events.push(event)
      }
    }
    // This node may lag behind what the reader has seen on another one.
    return { _tag: "Events", events, at: from.index > here.index ? from : here, isFull: false }
  }

  /** Lets go of the oldest batches. */
  private trim(): void {
    let count = 0
    for (const oldest of this.batches) {
      if (this.size - sizeOf(oldest) < maxChanges && !this.isHeavy) break
      this.size -= sizeOf(oldest)
      this.bytes -= oldest.bytes
      this.replyBytes -= oldest.replyBytes
      this.floor = { term: termIn(oldest, oldest.last), index: oldest.last }
      count++
    }
    this.batches.splice(0, count)
  }

  /** Whether changes after the place are gone, or the reader has seen entries that do not belong to this history. */
  private isGone({ index, isBefore, origin, term }: Place, own: number): boolean {
    const { floor } = this
    if (index < floor.index || (index === floor.index && isBefore === true)) return true
    const batch = this.batches.findLast(({ first }) => first <= index)
    return (index > 0 && origin !== own) || (batch === undefined ? floor.term : termIn(batch, index)) > term
  }
}

/** The changes of a batch after a place. */
const eventsOf = (batch: Kept, from: Place, origin: number): ReadonlyArray<Event> => {
  const { commands, due, first, replies } = batch
  const events: Array<Event> = []
  if (due !== undefined && first > from.index) {
    events.push({ _tag: "Due", at: { origin, term: termIn(batch, first), index: first, isBefore: true }, due })
  }
  for (let place = 0; place < commands.length; place++) {
    const index = commands.indexOf(place)
    if (index < from.index || (index === from.index && from.isBefore !== true)) continue
    const command = commands.get(place)
    const at = { origin, term: command.position.term, index }
    events.push({ _tag: "Command", at, command, reply: replies[place] })
  }
  return events
}

/**
 * Sends the engine's messages. Each message is held until the write that it depends on is durable. The sender attaches
 * the entries that a message refers to, and splits large messages.
 *
 * Entries come from the log cache. For a follower that is further behind, they are read from disk one batch at a time,
 * without blocking other members; `chunkSender.ts` does the same for snapshots. Witnesses receive entries without their
 * commands. Entries that could not be sent are reported to the engine, which resends them.
 */
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import type { WriteId } from "../../engine/data/Durability.ts"
import { type Run, sliceRuns } from "../../engine/data/Log.ts"
import type { Index, NodeId } from "../../engine/data/LogPosition.ts"
import type { AppendEntries, Message } from "../../engine/data/Message.ts"
import type { Send } from "../../engine/data/Output.ts"
import * as Entries from "../../Entries.ts"
import type { Storage } from "../../Storage.ts"
import type { Connection } from "../../Transport.ts"
import type { LogCache } from "./logCache.ts"
import type { ChunkSender } from "./snapshots/chunkSender.ts"

export interface MessageSender {
  readonly send: (output: Send) => void
  /** Records that all writes up to `write` are durable, and sends the messages that were held for them. */
  readonly release: (write: WriteId) => void
}

export interface Options {
  readonly maxMessageBytes: number
  readonly maxHeldMessages: number
  readonly storage: Pick<Storage["Service"], "read">
  readonly tail: LogCache
  readonly connection: Pick<Connection, "send">
  readonly chunks: ChunkSender
  readonly isWitness: (id: NodeId) => boolean
  readonly unsent: (to: NodeId, from: Index) => void
  /** Handles a failed read. The next read for that member waits for it. */
  readonly onUnreadable: (to: NodeId, from: Index, last: Index) => Effect.Effect<void>
}

const isSame = (left: ReadonlyArray<Run>, right: ReadonlyArray<Run>): boolean =>
  left.length === right.length
  && left.every((run, i) => run.start === right[i]?.start && run.term === right[i]?.term)

/** Trims `message` to the range of `entries`. Returns undefined if their terms differ, because the log has changed. */
const partWith = (message: AppendEntries, entries: Entries.Entries): AppendEntries | undefined => {
  const last = Entries.last(entries)
  const isWhole = last === message.last && entries.first === message.previous.index + 1
  if (isWhole && isSame(message.runs, entries.runs)) return message
  if (!isSame(sliceRuns(message.runs, entries.first, last), entries.runs)) return undefined
  return { ...message, last, runs: entries.runs, memberships: message.memberships.filter(({ index }) => index <= last) }
}

/** The rest of a message, after the entries up to `sent`. */
const restAfter = (message: AppendEntries, sent: Index): AppendEntries => {
  const term = message.runs.findLast((run) => run.start <= sent)?.term ?? message.previous.term
  return {
    ...message,
    previous: { term, index: sent },
    runs: sliceRuns(message.runs, sent + 1, message.last),
    memberships: message.memberships.filter(({ index }) => index > sent)
  }
}

export const make = Effect.fnUntraced(function*(options: Options) {
  const { chunks, connection, isWitness, maxHeldMessages, maxMessageBytes, storage, tail, unsent } = options
  const fork = yield* FiberSet.makeRuntime<never, void, never>()
  const reading = new Set<NodeId>()
  let held: Array<Send> = []
  let persisted: WriteId = 0

  /** Sends these entries as part of the message. Returns the last index sent; undefined if the log has changed. */
  const sendPart = (to: NodeId, message: AppendEntries, entries: Entries.Entries): Index | undefined => {
    const sent = partWith(message, entries)
    if (sent === undefined) return undefined
    const payload = isWitness(to) ? Entries.withhold(entries) : entries
    return connection.send(to, { message: sent, entries: payload }) ? sent.last : message.previous.index
  }

  /** Reads one batch from disk and sends it. The engine requests the next batch. */
  const sendFromDisk = (to: NodeId, message: AppendEntries): void => {
    const from = message.previous.index + 1
    if (reading.has(to)) return unsent(to, from)
    reading.add(to)
    const last = Math.min(message.last, tail.start - 1)
    fork(
      storage.read(from, last, maxMessageBytes).pipe(
        Effect.map((entries) => sendPart(to, message, entries) ?? message.last),
        Effect.map((sent) => sent < message.last ? unsent(to, sent + 1) : undefined),
        Effect.catch(() => {
          unsent(to, from)
          return options.onUnreadable(to, from, last)
        }),
        Effect.ensuring(Effect.sync(() => reading.delete(to)))
      )
    )
  }

  const sendEntries = (to: NodeId, message: AppendEntries): void => {
    let left = message
    while (true) {
      const entries = tail.read(left.previous.index + 1, message.last, maxMessageBytes)
      if (entries === undefined) return sendFromDisk(to, left)
      const sent = sendPart(to, left, entries)
      if (sent === undefined || sent === message.last) return
      if (sent === left.previous.index) return unsent(to, sent + 1)
      left = restAfter(left, sent)
    }
  }

  const transmit = (to: NodeId, message: Message): void => {
    if (message._tag === "AppendEntries" && message.runs.length > 0) sendEntries(to, message)
    else if (message._tag === "InstallSnapshot") chunks.send(to, message)
    else connection.send(to, { message, entries: undefined })
  }

  const sender: MessageSender = {
    send: (output) => {
      if (output.after <= persisted) return transmit(output.to, output.message)
      if (held.length >= maxHeldMessages) held.shift()
      held.push(output)
    },
    release: (write) => {
      persisted = write
      if (held.length === 0) return
      const released = held
      held = released.filter((output) => output.after > write)
      for (const output of released) if (output.after <= write) transmit(output.to, output.message)
    }
  }
  return sender
})

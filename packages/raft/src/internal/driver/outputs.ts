/** Dispatches each engine output, in order, to the task that executes it. Nothing here blocks. */
import type { Chunk, Output, Write } from "../../engine/data/Output.ts"
import type { State } from "../../engine/data/State.ts"
import * as Entries from "../../Entries.ts"
import type { SnapshotChunk } from "../../Storage.ts"
import type { Applier } from "./applier.ts"
import type { CommandSource } from "./commandSource.ts"
import type { Inbox } from "./inbox.ts"
import type { LogCache } from "./logCache.ts"
import type { LogWriter } from "./logWriter.ts"
import type { MessageSender } from "./messageSender.ts"
import type { AdminRequests } from "./requests/adminRequests.ts"
import { routingOf } from "./requests/leaderRouting.ts"
import type { Reads } from "./requests/reads.ts"

export interface Parts {
  readonly inbox: Inbox
  readonly commands: CommandSource
  readonly reads: Reads
  readonly tail: LogCache
  readonly writer: LogWriter
  readonly sender: MessageSender
  readonly applier: Applier
  readonly operations: AdminRequests
}

/**
 * Returns the entries to write. Payloads come from a peer's message or from a proposal. The leader's no-op and
 * membership entries are built here.
 */
const entriesOf = ({ append }: Write, { commands, inbox }: Parts): Entries.Entries | undefined => {
  if (append === undefined) return undefined
  const { batch, from, memberships, runs, to } = append
  const term = runs[0]?.term ?? 0
  if (batch === undefined) {
    const [entry] = memberships
    return entry === undefined ? Entries.noop(from, term) : Entries.membership(from, term, entry.membership)
  }
  const received = inbox.entries(batch)
  if (received !== undefined) return Entries.slice(received, from, to)
  return commands.entries(batch, from, term)
}

/** The bytes of a chunk that arrived with a message in this iteration. */
const chunkOf = ({ batch, offset, snapshot }: Chunk, { inbox }: Parts): SnapshotChunk => {
  const bytes = batch === undefined ? undefined : inbox.chunk(batch)
  return { snapshot, offset, bytes: bytes ?? new Uint8Array(0) }
}

const write = (output: Write, parts: Parts): void => {
  const entries = entriesOf(output, parts)
  if (entries !== undefined) parts.tail.append(entries)
  const { boundary, hardState, isRepaired, snapshot, truncateAfter } = output
  const chunk = output.chunk && chunkOf(output.chunk, parts)
  parts.writer.push(output.write, { boundary, hardState, truncateAfter, entries, chunk, snapshot, isRepaired })
}

export const perform = (output: Output, parts: Parts, now: number, state: State): void => {
  const { applier, commands, operations, reads, sender } = parts
  switch (output._tag) {
    case "Write":
      return write(output, parts)
    case "Send":
      return sender.send(output)
    case "Apply":
      return applier.applyUpTo(output.to)
    case "RestoreSnapshot":
      return applier.restore(output)
    case "TakeSnapshot":
      return applier.takeSnapshot(output.index)
    case "Accepted":
    case "Refused":
      return commands.decided(output, now, state)
    case "Resolved":
    case "Superseded":
    case "Indeterminate":
      // Ignore these outputs. Callers get their outcomes when the entries are applied.
      return
    case "ReadReady":
      return reads.ready(output)
    case "ReadFailed":
      return reads.failed(output, routingOf(state))
    case "ChangeDone":
    case "ChangeRefused":
    case "ChangeUnknown":
    case "TransferDone":
    case "TransferFailed":
    case "SnapshotDone":
      return operations.onOutcome(output, routingOf(state))
  }
}

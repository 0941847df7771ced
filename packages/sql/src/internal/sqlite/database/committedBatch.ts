/** The committed commands that a node sends to its database, and their results. */
import type { Command as CommittedCommand } from "effect-raft/StateMachine"
import { decode } from "../../statements/protocol/commandCodec.ts"
import { pack, type PackedCommands, unpack } from "../../statements/protocol/packedCommands.ts"
import type { LogCommand, Reply } from "../../statements/protocol/statement.ts"
import type { Sampled } from "../connection/appliedIndex.ts"
import type { Entry } from "./commandRunner.ts"

/** A batch of committed commands. */
export interface Batch extends PackedCommands {
  readonly terms: ReadonlyArray<number>
  readonly indexes: ReadonlyArray<number>
  /** The cluster time of each command. */
  readonly times: ReadonlyArray<number>
}

export const batchOf = (commands: ReadonlyArray<CommittedCommand>): Batch => ({
  terms: commands.map(({ position }) => position.term),
  indexes: commands.map(({ position }) => position.index),
  times: commands.map(({ now = 0 }) => now),
  ...pack(commands.map(({ payload }) => payload))
})

/** The outcome of applying an entry. */
export type Result =
  | Reply
  /** The database already contained the entry, or `ReplyBudget` dropped the reply. */
  | { readonly alreadyApplied: true }
  /** The bytes are not a valid command. */
  | { readonly broken: string }
  /** A newer or unreleased version wrote the command. No further results follow. */
  | { readonly unsupported: true }

export interface Applied {
  readonly results: ReadonlyArray<Result>
  readonly tables: ReadonlyArray<string>
  /** The latest content sample, for the divergence check. Undefined if the database is ahead of the batch. */
  readonly sampled: Sampled | undefined
  /** Present if query plans may have changed. */
  readonly hasChangedSchema?: true
  /** Present if queries may have become more expensive. See `member/replica/inline/inlineReads.ts`. */
  readonly hasChangedCosts?: true
}

const isCommand = (decoded: LogCommand | Result): decoded is LogCommand => "steps" in decoded || "kind" in decoded

const decodeCommand = (
  bytes: Uint8Array
): Entry["command"] | Extract<Result, { broken: string } | { unsupported: true }> => {
  try {
    return decode(bytes) ?? { unsupported: true }
  } catch (error) {
    return { broken: String(error) }
  }
}

/** Finds the entries to execute. `offsets` are their places in `results`, where their replies belong. */
export const decodeBatch = (batch: Batch, applied: number, skipped: ReadonlyArray<number> = []) => {
  const { indexes, terms, times } = batch
  const results: Array<Result> = []
  const entries: Array<Entry> = []
  const offsets: Array<number> = []
  for (const [at, bytes] of unpack(batch).entries()) {
    const index = indexes[at] ?? 0
    const command = index <= applied ? { alreadyApplied: true } as const : decodeCommand(bytes)
    results.push(isCommand(command) ? { resultSets: [] } : command)
    if ("unsupported" in command) break
    if (!isCommand(command)) continue
    const term = terms[at] ?? 0
    const effective = skipped.includes(index) ? { kind: "skip", term, index, id: command.id } as const : command
    entries.push({ term, index, now: times[at] ?? 0, command: effective, bytes })
    offsets.push(at)
  }
  return { entries, offsets, results }
}

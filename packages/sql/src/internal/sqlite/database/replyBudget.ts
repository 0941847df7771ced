/**
 * Bounds the memory of a batch's replies. `maxResultBytes` caps each reply, but a batch of large replies could exhaust
 * the heap of every member, and again at each restart. Dropping a reply changes neither the database nor the outcome
 * hash, so members may have different limits.
 */
import { getHeapStatistics } from "node:v8"
import type { Reply } from "../../statements/protocol/statement.ts"
import { memoryOfRows } from "../compiled/rowChunks.ts"

/** Replaces the reply of a successful command. The caller learns that the command committed and its result was lost. */
const dropped = { alreadyApplied: true } as const

export type KeptReply = Reply | typeof dropped

export const defaultLimit = Math.min(getHeapStatistics().heap_size_limit / 8, 512 * 1024 * 1024)

/** A reply of at most this many bytes is always kept, so that large replies do not affect ordinary writes. */
const smallBytes = 4096

export class ReplyBudget {
  /** The bytes of the large replies that were kept. */
  used = 0
  readonly #limit: number

  constructor(limit: number = defaultLimit) {
    this.#limit = limit
  }

  /** Drops the reply if it exceeds the remaining budget. The first large reply is always kept. */
  keep(reply: Reply): KeptReply {
    const bytes = "resultSets" in reply ? reply.resultSets.reduce((sum, { rows }) => sum + memoryOfRows(rows), 0) : 0
    if (bytes <= smallBytes) return reply
    if (this.used > 0 && this.used + bytes > this.#limit) return dropped
    this.used += bytes
    return reply
  }
}

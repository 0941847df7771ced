/**
 * Lets a write take longer than `requestTimeout`. Raft times out a proposal even while the node is still applying that
 * proposal or an earlier slow command. With this module, the caller keeps waiting, and takes its reply from the state
 * machine.
 */
import type { Raft } from "effect-raft/Raft"
import { Unknown } from "effect-raft/RaftError"
import * as Monotonic from "effect-raft/shared/Monotonic"
import type { Command } from "effect-raft/StateMachine"
import type * as Clock from "effect/Clock"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { Buffer } from "node:buffer"

/** A batch that takes this many milliseconds is slow. */
export const slowBatch = 100

/** The maximum additional wait of a caller, in milliseconds. It matters only if the apply is stuck. */
export const maxWait = 10 * 60_000

const stillApplying = "the write may or may not take effect: this node is still applying a slow entry, "
  + "which an operator may skip; run `effect-raft alarms` for details"

interface Batch {
  /** The batch's sequence number, starting at 1. */
  readonly number: number
  readonly commands: ReadonlyArray<Command>
  readonly startedAt: number
  /** Undefined while the batch is being applied. */
  replies?: ReadonlyArray<unknown>
}

interface Proposal {
  readonly bytes: Uint8Array
  /** The number of the last batch that started before the proposal. */
  readonly after: number
}

interface Waiter extends Proposal {
  readonly reply: Deferred.Deferred<unknown>
}

const complete = ({ after, bytes, reply }: Waiter, { commands, number, replies = [] }: Batch): void => {
  // A proposal is matched to its command by its bytes. Statements have unique seeds, but two control commands such as
  // `VACUUM` can be identical. Another caller's `VACUUM` can stand in for this one, but only if it started after this
  // proposal.
  if (number <= after) return
  const offset = commands.findIndex(({ payload }) =>
    payload.length === bytes.length && Buffer.compare(payload, bytes) === 0
  )
  if (offset >= 0 && offset < replies.length) Deferred.doneUnsafe(reply, Effect.succeed(replies[offset]))
}

export class SlowApply {
  readonly #clock: Clock.Clock
  readonly #waiters = new Set<Waiter>()
  #latest: Batch | undefined
  /** When the last slow batch ended. */
  #slowUntil = -Infinity

  constructor(clock: Clock.Clock) {
    this.#clock = clock
  }

  beforeApply(commands: ReadonlyArray<Command>): void {
    this.#latest = { number: this.#started + 1, commands, startedAt: Monotonic.nowOf(this.#clock) }
  }

  afterApply(_: ReadonlyArray<Command>, replies: ReadonlyArray<unknown>): void {
    const batch = this.#latest
    const now = Monotonic.nowOf(this.#clock)
    if (batch === undefined) return
    if (now - batch.startedAt >= slowBatch) this.#slowUntil = now
    batch.replies = replies
    for (const waiter of this.#waiters) complete(waiter, batch)
  }

  /**
   * Wraps `propose`, so that the caller keeps waiting during slow batches. The call fails with `Unknown` once no slow
   * batch has run for `timeout`, or once `isOverdue` returns true.
   */
  extend(
    propose: Raft["Service"]["propose"],
    timeout: number,
    isOverdue = Effect.succeed(false)
  ): Raft["Service"]["propose"] {
    return (bytes) =>
      typeof bytes === "string"
        ? propose(bytes)
        : Effect.suspend(() => {
          const proposal = { bytes, after: this.#started }
          return Effect.catchTag(propose(bytes), "Unknown", (error) => this.#await(proposal, timeout, error, isOverdue))
        })
  }

  /** The number of batches that have started. */
  get #started(): number {
    return this.#latest?.number ?? 0
  }

  #await(
    proposal: Proposal,
    timeout: number,
    error: Unknown,
    isOverdue: Effect.Effect<boolean>
  ): Effect.Effect<unknown, Unknown> {
    const waiter: Waiter = { ...proposal, reply: Deferred.makeUnsafe() }
    const wait = Effect.gen({ self: this }, function*() {
      this.#waiters.add(waiter)
      if (this.#latest !== undefined) complete(waiter, this.#latest)
      const end = Monotonic.nowOf(this.#clock) + maxWait
      while (Deferred.isDoneUnsafe(waiter.reply) || this.#wasSlow(timeout) && Monotonic.nowOf(this.#clock) < end) {
        const reply = yield* Effect.timeoutOption(Deferred.await(waiter.reply), Math.min(timeout, 1000))
        if (Option.isSome(reply)) return reply.value
        if (yield* isOverdue) break
      }
      if (!this.#wasSlow(timeout)) return yield* error
      // Replace Raft's error, which may promise that the command will take effect. An operator can still skip the
      // command.
      return yield* new Unknown({ position: error.position, reason: stillApplying })
    })
    return Effect.ensuring(wait, Effect.sync(() => this.#waiters.delete(waiter)))
  }

  /** Whether a slow batch is being applied, or has ended in the last `period` milliseconds. */
  #wasSlow(period: number): boolean {
    const now = Monotonic.nowOf(this.#clock)
    const latest = this.#latest
    const isSlow = latest !== undefined && latest.replies === undefined && now - latest.startedAt >= slowBatch
    return isSlow || now - this.#slowUntil < period
  }
}

/** A part's apply queue returns a placeholder if a result is not ready. This module defines and awaits placeholders. */
import * as Effect from "effect/Effect"
import type { LogPosition } from "../../engine/data/LogPosition.ts"
import { Busy, Unknown } from "../../RaftError.ts"
import { ofReply } from "../commands/commandResult.ts"
import { lostReply } from "../disk/storedMachine.ts"
import { PendingReply } from "../primitives/pendingReply.ts"

/** Counts the local callers that are waiting for a part's apply queue, so that a graceful shutdown can drain them. */
export class Waiters {
  readonly part: string
  count = 0

  constructor(part: string) {
    this.part = part
  }

  during<A, E>(wait: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.acquireUseRelease(Effect.sync(() => this.count++), () => wait, () => Effect.sync(() => this.count--))
  }
}

/** The reply to a command that is still in an apply queue. */
export class QueuedReply extends PendingReply {
  readonly waiters: Waiters
  readonly position: LogPosition

  constructor(waiters: Waiters, position: LogPosition, reply: Effect.Effect<unknown>) {
    super(reply)
    this.waiters = waiters
    this.position = position
  }
}

/** The result of a query that is still in an apply queue, or that the queue has rejected. */
export class QueuedResult {
  readonly waiters: Waiters
  readonly result: Effect.Effect<unknown, Busy>

  constructor(waiters: Waiters, result: Effect.Effect<unknown, Busy>) {
    this.waiters = waiters
    this.result = result
  }
}

const lost = (position: LogPosition | undefined) =>
  Effect.fail(new Unknown({ position, reason: "the command is committed, but this node does not have its reply" }))

const late = ({ position, waiters: { part } }: QueuedReply) =>
  Effect.fail(
    new Unknown({
      position,
      reason: `the command is committed, but ${part} has not applied it yet`
    })
  )

/** Returns a command's reply, after waiting up to `timeout` milliseconds if the command is queued. */
export const awaitReply = (reply: unknown, timeout: number): Effect.Effect<unknown, Unknown> => {
  if (!(reply instanceof QueuedReply)) return reply === lostReply ? lost(undefined) : Effect.succeed(reply)
  return Effect.flatMap(
    reply.waiters.during(Effect.timeoutOrElse(reply.reply, { duration: timeout, orElse: () => late(reply) })),
    (value) => value === lostReply ? lost(reply.position) : ofReply(value)
  )
}

/**
 * Returns a query's result, after waiting up to `timeout` milliseconds if the query is queued. The timeout starts again
 * while `keepsWaiting` returns true.
 */
export const awaitResult = (
  result: unknown,
  timeout: number,
  keepsWaiting?: () => boolean
): Effect.Effect<unknown, Busy> => {
  if (!(result instanceof QueuedResult)) return Effect.succeed(result)
  const reason = `${result.waiters.part} is still applying earlier commands on this node`
  const expiry: Effect.Effect<never, Busy> = Effect.flatMap(
    Effect.sleep(timeout),
    () => keepsWaiting?.() === true ? expiry : Effect.fail(new Busy({ kind: "Lagging", retryAfter: 1000, reason }))
  )
  return result.waiters.during(Effect.raceFirst(result.result, expiry))
}

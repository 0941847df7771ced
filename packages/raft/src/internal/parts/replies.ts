/** The placeholders for results that a part's apply queue has not produced yet, and the wait for them. */
import * as Effect from "effect/Effect"
import type { LogPosition } from "../../engine/data/LogPosition.ts"
import { Busy, Unknown } from "../../RaftError.ts"
import { ofReply } from "../commands/commandResult.ts"
import { PendingReply } from "../primitives/pendingReply.ts"

/** Replaces the reply to a committed command that the part has skipped, or has stopped before. */
export const lostReply = Symbol("effect-raft/lostReply")

/** The reply to a command that is still in an apply queue. */
export class QueuedReply extends PendingReply {
  readonly part: string
  readonly position: LogPosition

  constructor(part: string, position: LogPosition, reply: Effect.Effect<unknown>) {
    super(reply)
    this.part = part
    this.position = position
  }
}

/** The result of a query that is still in an apply queue, or that the queue has rejected. */
export class QueuedResult {
  readonly part: string
  readonly result: Effect.Effect<unknown, Busy>

  constructor(part: string, result: Effect.Effect<unknown, Busy>) {
    this.part = part
    this.result = result
  }
}

const lost = (position: LogPosition | undefined) =>
  Effect.fail(new Unknown({ position, reason: "the command is committed, but this node does not have its reply" }))

const late = ({ part, position }: QueuedReply) =>
  Effect.fail(
    new Unknown({
      position,
      reason: `the command is committed and will take effect, but ${part} has not applied it yet`
    })
  )

/** Returns a command's reply, after waiting up to `timeout` milliseconds if the command is queued. */
export const awaitReply = (reply: unknown, timeout: number): Effect.Effect<unknown, Unknown> => {
  if (!(reply instanceof QueuedReply)) return reply === lostReply ? lost(undefined) : Effect.succeed(reply)
  return Effect.flatMap(
    Effect.timeoutOrElse(reply.reply, { duration: timeout, orElse: () => late(reply) }),
    (value) => value === lostReply ? lost(reply.position) : ofReply(value)
  )
}

/** Returns a query's result, after waiting up to `timeout` milliseconds if the query is queued. */
export const awaitResult = (result: unknown, timeout: number): Effect.Effect<unknown, Busy> => {
  if (!(result instanceof QueuedResult)) return Effect.succeed(result)
  const reason = `${result.part} is still applying earlier commands on this node`
  const orElse = () => Effect.fail(new Busy({ kind: "Lagging", retryAfter: 1000, reason }))
  return Effect.timeoutOrElse(result.result, { duration: timeout, orElse })
}

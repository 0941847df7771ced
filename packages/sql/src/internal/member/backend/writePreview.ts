/**
 * Previews a standalone write: executes it while Raft replicates it. If the write then directly follows the state on
 * which it ran, its caller gets that result without waiting for the writer again, or for a content sample. SQLite's
 * commit travels with the next call, as a transaction's does.
 */
import * as Monotonic from "effect-raft/shared/Monotonic"
import type * as Clock from "effect/Clock"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import { maxPreviewBytes, type Preview, soleStatementOf } from "../../sqlite/database/preview.ts"
import type { Command } from "../../statements/protocol/statement.ts"
import { timeoutIn } from "../../statements/statementTimeout.ts"
import { Pending } from "../../workers/applyPipeline.ts"
import type { Writer } from "../../workers/writer.ts"

/** Wraps the proposal of a command. The result is the command's reply, or the proposal's own result. */
export type WithPreview = <E>(
  command: Command,
  bytes: Uint8Array,
  proposal: Effect.Effect<unknown, E>
) => Effect.Effect<unknown, E>

/** Previews pause for this many milliseconds after one was wasted, and after two writes overlapped. */
const pauseLength = 100

/**
 * A preview is cancelled after this many milliseconds, even without a statement timeout. A proven statement can turn
 * endless, and is reported as stuck only once it runs as a log entry.
 */
const maxPreviewTime = 1000

/** The number of SQL strings whose cancellation is remembered. */
const maxCancelled = 1000

/** `timeout` is the default statement timeout, in milliseconds. */
export const make = (
  writer: Pick<Writer, "pipeline" | "preview" | "proven">,
  clock: Clock.Clock,
  timeout: number
): WithPreview => {
  /** The SQL strings that get no further preview, because each cancellation restarts the writer. */
  const cancelled = new Set<string>()
  let inFlight = 0
  let pausedUntil = Number.NEGATIVE_INFINITY
  const pause = (): void => void (pausedUntil = Monotonic.nowOf(clock) + pauseLength)
  const enter = Effect.sync(() => inFlight++ > 0 ? pause() : undefined)
  const leave = Effect.sync(() => void inFlight--)

  const isWorthwhile = (sql: string, payload: Uint8Array): boolean =>
    inFlight === 0 && Monotonic.nowOf(clock) >= pausedUntil && payload.length <= maxPreviewBytes &&
    writer.proven.has(sql) && !cancelled.has(sql) &&
    // Subscribers are notified before a standalone write returns, so its caller must wait for SQLite's commit.
    !writer.pipeline.isObserved({ payload })

  const start = (sql: string, bytes: Uint8Array, callerTimeout: number): Effect.Effect<Preview | undefined> => {
    const result = Deferred.makeUnsafe<Preview | undefined>()
    writer.preview(bytes, Math.min(callerTimeout, maxPreviewTime), (response) => {
      if ("thrown" in response && response.errcode !== undefined) {
        if (cancelled.size >= maxCancelled) cancelled.clear()
        cancelled.add(sql)
      }
      Deferred.doneUnsafe(result, Effect.succeed("value" in response ? response.value : undefined))
    })
    return Deferred.await(result)
  }

  const orPreviewed = (started: Effect.Effect<Preview | undefined>) => (reply: unknown): Effect.Effect<unknown> => {
    if (!(reply instanceof Pending)) return Effect.succeed(reply)
    return Effect.map(started, (preview) => {
      if (preview !== undefined && preview.base === reply.after) return preview.reply
      pause()
      return reply
    })
  }

  return (command, bytes, proposal) =>
    Effect.withFiber((fiber) => {
      const sql = soleStatementOf(command)?.sql
      const replied = sql !== undefined && isWorthwhile(sql, bytes)
        ? Effect.flatMap(proposal, orPreviewed(start(sql, bytes, timeoutIn(fiber, timeout))))
        : proposal
      return Effect.acquireUseRelease(enter, () => replied, () => leave)
    })
}

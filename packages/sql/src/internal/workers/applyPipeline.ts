/**
 * Pipelines the apply path: the node queues further commands while the writer process applies earlier commands.
 *
 * Each call to the writer can be delayed until the OS schedules that process. If the node waited for each response, a
 * busy machine would apply one command at a time. The writer handles calls in order, so each call sees the effects of
 * all earlier calls.
 *
 * On a follower, most commands have no local caller. They are buffered for `maxBufferDelay` or until a local request
 * needs them, because waking the writer takes longer than applying a command.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Applied, Batch } from "../database/database.ts"
import { timeoutIn } from "./statementTimeout.ts"
import type { CallResponse } from "./worker.ts"
import { effectOf, type Resume } from "./workerClient.ts"

/** Backpressure limits: the node waits when more bytes or batches than this are in flight. */
const [maxBytes, maxBatches] = [4 * 1024 * 1024, 64] as const

/** The maximum time that commands are buffered, in milliseconds. */
const maxBufferDelay = 20

/** The placeholder reply of a pipelined command. `reply` waits until the writer has applied it. */
export class Pending {
  readonly reply: Effect.Effect<unknown>
  /** The index of the preceding command. Undefined if unknown, for example after startup. */
  readonly after: number | undefined
  constructor(reply: Effect.Effect<unknown>, after: number | undefined) {
    this.reply = reply
    this.after = after
  }
}

interface Worker {
  readonly scheduleFlush: () => void
  readonly enqueue: <A>(name: string, args: ReadonlyArray<unknown>, resume: Resume<A>) => void
}

interface Waiter {
  /** The caller's statement timeout, in milliseconds. */
  readonly timeout: number
  readonly resume: (applied: Effect.Effect<Applied>) => void
}

/** A batch that was sent to the writer. */
interface Sent {
  result: Effect.Effect<Applied> | undefined
  readonly waiters: Set<Waiter>
}

export class ApplyPipeline {
  readonly #worker: Worker
  readonly #hasBuffered = Latch.makeUnsafe()
  #bytes = 0
  readonly #inFlight = new Set<Sent>()
  readonly #timeout: number
  #last: Sent | undefined
  /** The error that stopped the database, such as a full disk. */
  failure: string | undefined

  constructor(worker: Worker, timeout = Number.POSITIVE_INFINITY) {
    this.#timeout = timeout
    this.#worker = worker
  }

  get isFull(): boolean {
    return this.#bytes > maxBytes || this.#inFlight.size > maxBatches
  }

  /** Waits until the writer has applied every command sent so far. */
  get drained(): Effect.Effect<unknown> {
    return Effect.suspend(() => {
      if (this.failure !== undefined) return Effect.die(new Error(this.failure))
      return this.#last === undefined ? Effect.void : this.#await(this.#last)
    })
  }

  /** A background loop that flushes the buffered commands that no local caller is waiting for. */
  readonly run: Effect.Effect<never> = Effect.forever(Effect.gen({ self: this }, function*() {
    yield* this.#hasBuffered.await
    yield* Effect.sleep(maxBufferDelay)
    this.#hasBuffered.closeUnsafe()
    this.#worker.scheduleFlush()
  }))

  /** Queues a batch for the writer, and returns an effect that waits for its result. */
  send(batch: Batch, onApplied: (applied: Applied) => void): Effect.Effect<Applied> {
    const sent: Sent = { result: undefined, waiters: new Set() }
    this.#last = sent
    this.#bytes += batch.bytes.length
    this.#inFlight.add(sent)
    this.#hasBuffered.openUnsafe()
    this.#worker.enqueue("apply", [batch], (response: CallResponse<Applied>) => {
      this.#bytes -= batch.bytes.length
      this.#inFlight.delete(sent)
      if ("thrown" in response) this.failure ??= response.thrown
      else onApplied(response.value)
      sent.result = effectOf(response)
      for (const { resume } of sent.waiters) resume(sent.result)
    })
    return this.#await(sent)
  }

  /** Clears `failure`. Call it after the failed database has been replaced. */
  reset(): void {
    this.#last = this.failure = undefined
  }

  /** Fails each waiting caller whose statement timeout satisfies `matches`. The commands stay in flight. */
  failWaiters(matches: (timeout: number) => boolean, reason: string): void {
    const failed = [...this.#inFlight].flatMap(({ waiters }) =>
      [...waiters].filter((waiter) => matches(waiter.timeout) && waiters.delete(waiter))
    )
    for (const { resume } of failed) resume(Effect.die(new Error(reason)))
  }

  #await(sent: Sent): Effect.Effect<Applied> {
    return Effect.withFiber((fiber) => {
      this.#worker.scheduleFlush()
      return sent.result ?? Effect.callback<Applied>((resume) => {
        if (sent.result !== undefined) return resume(sent.result)
        const waiter = { timeout: timeoutIn(fiber, this.#timeout), resume }
        sent.waiters.add(waiter)
        return Effect.sync(() => void sent.waiters.delete(waiter))
      })
    })
  }
}

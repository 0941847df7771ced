/**
 * Applies the node's request limits before a write costs any work. The log enforces the same limits, but only after the
 * write has been copied to the writer process and has run there.
 */
import type * as RaftConfig from "effect-raft/RaftConfig"
import { Busy } from "effect-raft/RaftError"
import * as Effect from "effect/Effect"
import { Conflict } from "../database/openTransaction.ts"
import { encodeV2 } from "../protocol/commandCodec.ts"
import type { Command } from "../protocol/statement.ts"
import { sizeOf, sizeOfAll } from "../transactions/optimisticExecution.ts"
import { type Backend, type Failure, Transaction } from "./backend.ts"
import { describeFailure, tooLarge } from "./errors.ts"

type Limits = Pick<RaftConfig.Options, "heartbeatInterval" | "maxCommandBytes" | "maxRequestBytes" | "maxRequests">

/** A write waits while this many writes or bytes are in progress. Waiting takes a fraction of the memory. */
const [maxRunning, maxRunningBytes] = [1024, 4 * 1024 * 1024] as const

/** The most bytes that the encoding adds to `sizeOf`, for each statement and for each parameter. */
const [stepOverhead, paramOverhead] = [256, 9] as const

/** The size of a command in the log. It is exact near `limit`, and elsewhere a lower bound that needs no encoding. */
const sizeNear = (limit: number, command: Command): number => {
  const lower = sizeOfAll(command.steps)
  const upper = command.steps.reduce((sum, { params }) => sum + stepOverhead + paramOverhead * params.length, lower)
  return lower <= limit && upper > limit ? encodeV2(command).length : lower
}

/** Starts or rejects a write, and identifies it in the queue. */
type Resume = (turn: Effect.Effect<void, Busy>) => void

class WriteQueue {
  readonly #limits: Limits
  readonly #overloaded: Effect.Effect<never, Busy>
  readonly #running = new Set<Resume>()
  /** The size of each waiting write. */
  readonly #waiting = new Map<Resume, number>()
  #bytes = 0
  #runningBytes = 0
  #isStarting = false

  constructor(limits: Limits) {
    this.#limits = limits
    this.#overloaded = Effect.fail(new Busy({ kind: "Overloaded", retryAfter: limits.heartbeatInterval }))
  }

  /** Starts writes in the order of their arrival. The returned effect may run only once. */
  run<A, E extends Conflict | Failure>(bytes: number, work: () => Effect.Effect<A, E>): Effect.Effect<A, E | Busy> {
    let admitted: Resume | undefined
    const turn = Effect.callback<void, Busy>((resume) => {
      const [{ maxRequestBytes, maxRequests }, count] = [this.#limits, this.#running.size + this.#waiting.size]
      if (count > 0 && (count >= maxRequests || this.#bytes + bytes > maxRequestBytes)) return resume(this.#overloaded)
      admitted = resume
      this.#bytes += bytes
      this.#waiting.set(resume, bytes)
      this.#startWaiting()
    })
    return Effect.onExitPrimitive(Effect.flatMap(turn, () => Effect.tapError(work(), this.#rejectWaiting)), () => {
      if (admitted === undefined) return undefined
      this.#bytes -= bytes
      if (this.#running.delete(admitted)) this.#runningBytes -= bytes
      else this.#waiting.delete(admitted)
      this.#startWaiting()
      return undefined
    })
  }

  #startWaiting(): void {
    // A write can end synchronously, and thousands of nested calls would overflow the stack.
    if (this.#isStarting) return
    this.#isStarting = true
    for (const [resume, bytes] of this.#waiting) {
      if (this.#running.size >= maxRunning || this.#runningBytes >= maxRunningBytes) break
      this.#runningBytes += bytes
      this.#waiting.delete(resume)
      this.#running.add(resume)
      resume(Effect.void)
    }
    this.#isStarting = false
  }

  /**
   * In an outage, the waiting writes fail with the running ones. Otherwise each group would wait for its own timeout.
   */
  readonly #rejectWaiting = (error: Conflict | Failure): Effect.Effect<void> =>
    Effect.sync(() => {
      if (error instanceof Conflict || this.#waiting.size === 0) return
      const [waiting, reason] = [[...this.#waiting.keys()], describeFailure(error)]
      const busy = Effect.fail(new Busy({ kind: "Unavailable", retryAfter: this.#limits.heartbeatInterval, reason }))
      this.#waiting.clear()
      for (const resume of waiting) resume(busy)
    })
}

/** A transaction with a reservation bypasses the queue, which may be full of writes that wait for that reservation. */
const isReserved = (command: Command): boolean =>
  command instanceof Transaction && command.contention?.lease !== undefined

/** Adds the limits to a member's backend. */
export const withLimits = (backend: Backend, limits: Limits): Backend => {
  const [{ maxCommandBytes }, queue] = [limits, new WriteQueue(limits)]
  return {
    ...backend,
    maxCommandBytes,
    execute: (transaction, request) =>
      Effect.suspend(() => {
        const [bytes, execute] = [sizeOf(request), () => backend.execute(transaction, request)]
        // The backend rejects an oversized statement, for which `Busy` would invite a retry.
        return isReserved(transaction) || bytes > maxCommandBytes ? execute() : queue.run(bytes, execute)
      }),
    commit: (command) =>
      Effect.suspend(() => {
        const [bytes, commit] = [sizeNear(maxCommandBytes, command), () => backend.commit(command)]
        if (bytes <= maxCommandBytes) return isReserved(command) ? commit() : queue.run(bytes, commit)
        return Effect.succeed(tooLarge(
          `a command of at least ${bytes} bytes exceeds maxCommandBytes, which is ${maxCommandBytes} on this node. ` +
            "Split it into smaller writes"
        ))
      })
  }
}

/**
 * Applies the node's request limits before a write costs any work. The log enforces the same limits, but only after the
 * write has been copied to the writer process and has run there.
 */
import type * as RaftConfig from "effect-raft/RaftConfig"
import { Busy } from "effect-raft/RaftError"
import * as Monotonic from "effect-raft/shared/Monotonic"
import * as Effect from "effect/Effect"
import { describeFailure } from "../../client/errors/errors.ts"
import { type Backend, type Failure, Transaction } from "../../statements/backend.ts"
import { Conflict } from "../../statements/openTransaction.ts"
import { encodeV2, sizeOf, sizeOfAll } from "../../statements/protocol/commandCodec.ts"
import { tooLarge } from "../../statements/protocol/rejections.ts"
import type { Command } from "../../statements/protocol/statement.ts"

type Limits = RaftConfig.Options

/** A write waits while this many writes or bytes are in progress. Waiting takes a fraction of the memory. */
const maxRunning = 1024
const maxRunningBytes = 4 * 1024 * 1024

/** The most bytes that the encoding adds to `sizeOf`, for each statement and for each parameter. */
const stepOverhead = 256
const paramOverhead = 9

/** The size of a command in the log. It is exact near `limit`, and elsewhere a lower bound that needs no encoding. */
const sizeNear = (limit: number, command: Command): number => {
  const lower = sizeOfAll(command.steps)
  const upper = command.steps.reduce((sum, { params }) => sum + stepOverhead + paramOverhead * params.length, lower)
  return lower <= limit && upper > limit ? encodeV2(command).length : lower
}

/** Starts or rejects a write, and identifies it in the queue. */
type Resume = (turn: Effect.Effect<void, Busy>) => void

/**
 * Only a `limited` write counts towards `maxRequestBytes`. A `patient` one waits whatever its size, and an `urgent` one
 * starts immediately.
 */
type Admission = "limited" | "patient" | "urgent"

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
  run<A, E extends Conflict | Failure>(
    admission: Admission,
    bytes: number,
    work: () => Effect.Effect<A, E>
  ): Effect.Effect<A, E | Busy> {
    const counted = admission === "limited" ? bytes : 0
    let admitted: Resume | undefined
    const turn = Effect.callback<void, Busy>((resume) => {
      if (admission !== "urgent" && this.#isFull(counted)) return resume(this.#overloaded)
      admitted = resume
      if (admission === "urgent") return this.#start(resume, bytes)
      this.#bytes += counted
      this.#waiting.set(resume, bytes)
      this.#startWaiting()
    })
    const running = Effect.flatMap(
      Effect.andThen(turn, Monotonic.now),
      (startedAt) => Effect.tapError(work(), (error) => this.#rejectWaiting(error, startedAt))
    )
    return Effect.onExitPrimitive(running, () => {
      if (admitted === undefined) return undefined
      this.#bytes -= counted
      if (this.#running.delete(admitted)) this.#runningBytes -= bytes
      else this.#waiting.delete(admitted)
      this.#startWaiting()
      return undefined
    })
  }

  #isFull(bytes: number): boolean {
    const { maxRequestBytes, maxRequests } = this.#limits
    return this.#running.size + this.#waiting.size >= maxRequests ||
      (bytes > 0 && this.#bytes > 0 && this.#bytes + bytes > maxRequestBytes)
  }

  #start(resume: Resume, bytes: number): void {
    this.#runningBytes += bytes
    this.#running.add(resume)
    resume(Effect.void)
  }

  #startWaiting(): void {
    // A write can end synchronously, and thousands of nested calls would overflow the stack.
    if (this.#isStarting) return
    this.#isStarting = true
    for (const [resume, bytes] of this.#waiting) {
      if (this.#running.size >= maxRunning || this.#runningBytes >= maxRunningBytes) break
      this.#waiting.delete(resume)
      this.#start(resume, bytes)
    }
    this.#isStarting = false
  }

  /**
   * In an outage, the waiting writes fail with the running ones. Otherwise each group would wait for its own timeout.
   * A quick failure delays no write, and may concern only its caller.
   */
  readonly #rejectWaiting = (error: Conflict | Failure, startedAt: number): Effect.Effect<void> =>
    Effect.map(Monotonic.now, (now) => {
      if (error instanceof Conflict || now - startedAt < this.#limits.requestTimeout / 2) return
      const waiting = [...this.#waiting.keys()]
      const reason = describeFailure(error)
      const busy = Effect.fail(new Busy({ kind: "Unavailable", retryAfter: this.#limits.heartbeatInterval, reason }))
      this.#waiting.clear()
      for (const resume of waiting) resume(busy)
    })
}

/** Adds the limits to a member's backend. */
export const withLimits = (backend: Backend, limits: Limits, isReserved: (name: string) => boolean): Backend => {
  const { maxCommandBytes } = limits
  const queue = new WriteQueue(limits)
  const admissionOf = (command: Command, ofLocalTransaction: Admission): Admission => {
    if (!(command instanceof Transaction)) return "limited"
    // The queue may be full of writes that wait for this reservation.
    if (command.contention !== undefined && isReserved(command.contention.name)) return "urgent"
    // Only a remote client retries after `Busy`. A local transaction's parameters are in this process anyway.
    return command.isRemote ? "limited" : ofLocalTransaction
  }
  return {
    ...backend,
    maxCommandBytes,
    execute: (transaction, request) =>
      Effect.suspend(() => {
        const bytes = sizeOf(request)
        const execute = () => backend.execute(transaction, request)
        // The backend rejects an oversized statement, for which `Busy` would invite a retry.
        return bytes > maxCommandBytes ? execute() : queue.run(admissionOf(transaction, "patient"), bytes, execute)
      }),
    commit: (command) =>
      Effect.suspend(() => {
        const bytes = sizeNear(maxCommandBytes, command)
        const commit = () => backend.commit(command)
        if (bytes <= maxCommandBytes) return queue.run(admissionOf(command, "urgent"), bytes, commit)
        return Effect.succeed(tooLarge(
          `a command of at least ${bytes} bytes exceeds maxCommandBytes, which is ${maxCommandBytes} on this node. ` +
            "Split it into smaller writes"
        ))
      })
  }
}

/**
 * Lets a node go on with its log while the thread of the database still carries out earlier commands.
 *
 * A message to another thread may wait for a processor. If the node waited for each answer, a busy machine would carry
 * out one command at a time. The thread works in order, so whatever is sent to it later sees all commands before.
 *
 * Most commands have their caller on another node. As long as nothing here asks for their effects, they gather: to wake
 * the thread takes longer than to carry out a command.
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { Applied, Batch } from "../database/database.ts"
import type { Answer } from "./worker.ts"
import { effectOf, type WorkerClient } from "./workerClient.ts"

/** With so many bytes or batches under way, the node waits. */
const [mostBytes, mostBatches] = [4 * 1024 * 1024, 64] as const

/** So many milliseconds commands gather at most. */
const longestRest = 20

/** What has become of a command, once the thread has come to it. */
export class Pending {
  readonly reply: Effect.Effect<unknown>
  readonly index: number
  /** The index of the command before it. Undefined if it is not known, such as after a start. */
  readonly after: number | undefined
  constructor(reply: Effect.Effect<unknown>, index: number, after: number | undefined) {
    this.reply = reply
    this.index = index
    this.after = after
  }
}

export class ApplyPipeline {
  readonly #thread: Pick<WorkerClient, "hurry" | "put">
  readonly #news = Latch.makeUnsafe()
  #bytes = 0
  #batches = 0
  #last: Deferred.Deferred<Applied> | undefined
  /** Why the database can go on no more, such as a full disk. */
  failure: string | undefined

  constructor(thread: Pick<WorkerClient, "hurry" | "put">) {
    this.#thread = thread
  }

  get isFull(): boolean {
    return this.#bytes > mostBytes || this.#batches > mostBatches
  }

  /** Succeeds once the thread has carried out all commands that were sent. */
  get settled(): Effect.Effect<unknown> {
    return Effect.suspend(() => this.#last === undefined ? Effect.void : this.#await(this.#last))
  }

  /** Lets the thread carry out commands for which nothing waits here. */
  readonly run: Effect.Effect<never> = Effect.forever(Effect.gen({ self: this }, function*() {
    yield* this.#news.await
    yield* Effect.sleep(longestRest)
    this.#news.closeUnsafe()
    this.#thread.hurry()
  }))

  send(batch: Batch, onApplied: (applied: Applied) => void): Effect.Effect<Applied> {
    const done = Deferred.makeUnsafe<Applied>()
    this.#last = done
    this.#bytes += batch.bytes.length
    this.#batches++
    this.#news.openUnsafe()
    this.#thread.put("apply", [batch], (answer: Answer<Applied>) => {
      this.#bytes -= batch.bytes.length
      this.#batches--
      if ("thrown" in answer) this.failure ??= answer.thrown
      else onApplied(answer.value)
      Deferred.doneUnsafe(done, effectOf(answer))
    })
    return this.#await(done)
  }

  #await(done: Deferred.Deferred<Applied>): Effect.Effect<Applied> {
    return Effect.suspend(() => {
      this.#thread.hurry()
      return Deferred.await(done)
    })
  }
}

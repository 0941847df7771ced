/**
 * Limits the number of concurrent watchers on a node: long polls and event streams.
 *
 * A keep-alive comment every ten seconds lets both sides detect a dead connection.
 */
import { Effect, Schedule, Stream } from "effect"
import * as Answer from "./Answer.ts"
import type { Exchange } from "./BodyReader.ts"

/** The maximum number of watchers per node. */
const maxWatchers = 100

/** `X-Accel-Buffering` stops nginx from buffering the events. */
const headers = {
  ...Answer.anyOrigin,
  "Content-Type": "text/event-stream",
  "Cache-Control": "no-store",
  "X-Accel-Buffering": "no"
}

/** Formats a server-sent event. `data` is already JSON. */
export const event = (name: string, data: string): string => `event: ${name}\ndata: ${data}\n\n`

export class Watchers {
  #count = 0

  get count(): number {
    return this.#count
  }

  /** A response that streams these events until the client disconnects. */
  answer(events: Stream.Stream<string>): Effect.Effect<Answer.Answer, Answer.Rejection> {
    const keepAlive = Stream.as(Stream.fromSchedule(Schedule.spaced("10 seconds")), ":\n\n")
    const counted = Stream.unwrap(Effect.as(this.#slot, Stream.merge(events, keepAlive)))
    return Effect.as(this.#checkCapacity, Answer.ok(counted, headers))
  }

  /** Runs a long poll, and interrupts it if the client disconnects. */
  wait<A, E>({ response }: Exchange, effect: Effect.Effect<A, E>): Effect.Effect<A, E | Answer.Rejection> {
    const disconnected = Effect.callback<never, Answer.Rejection>((resume) => {
      // Never sent, because the client has disconnected.
      const end = () =>
        resume(Effect.fail(new Answer.Rejection({ answer: Answer.badRequest("the connection was closed") })))
      if (response.destroyed) end()
      else response.once("close", end)
    })
    return Effect.andThen(
      this.#checkCapacity,
      Effect.scoped(Effect.andThen(this.#slot, Effect.raceFirst(effect, disconnected)))
    )
  }

  readonly #checkCapacity = Effect.suspend(() =>
    this.#count >= maxWatchers ? Effect.fail(new Answer.Rejection({ answer: Answer.busy(0) })) : Effect.void
  )

  /** Holds a watcher slot until the scope closes. */
  readonly #slot = Effect.acquireRelease(
    Effect.sync(() => {
      this.#count++
    }),
    () =>
      Effect.sync(() => {
        this.#count--
      })
  )
}

/**
 * Limits the number of concurrent watchers on a node: long polls and event streams.
 *
 * A keep-alive comment every ten seconds lets both sides detect a dead connection.
 */
import { Effect, Schedule, Stream } from "effect"
import type { Exchange } from "./BodyReader.ts"
import * as Reply from "./Reply.ts"

/** The maximum number of watchers per node. */
const maxWatchers = 100

/** `X-Accel-Buffering` stops nginx from buffering the events. */
const headers = {
  ...Reply.anyOrigin,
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
  respond(events: Stream.Stream<string>): Effect.Effect<Reply.Reply, Reply.Rejection> {
    const keepAlive = Stream.as(Stream.fromSchedule(Schedule.spaced("10 seconds")), ":\n\n")
    const counted = Stream.unwrap(Effect.as(this.#slot, Stream.merge(events, keepAlive)))
    return Effect.as(this.#checkCapacity, Reply.ok(counted, headers))
  }

  /** Runs a long poll, and interrupts it if the client disconnects. */
  wait<A, E>({ response }: Exchange, effect: Effect.Effect<A, E>): Effect.Effect<A, E | Reply.Rejection> {
    const disconnected = Effect.callback<never, Reply.Rejection>((resume) => {
      // Never sent, because the client has disconnected.
      const end = () =>
        resume(Effect.fail(new Reply.Rejection({ reply: Reply.badRequest("the connection was closed") })))
      if (response.destroyed) end()
      else response.once("close", end)
    })
    return Effect.andThen(
      this.#checkCapacity,
      Effect.scoped(Effect.andThen(this.#slot, Effect.raceFirst(effect, disconnected)))
    )
  }

  readonly #checkCapacity = Effect.suspend(() =>
    this.#count >= maxWatchers ? Effect.fail(new Reply.Rejection({ reply: Reply.busy(0) })) : Effect.void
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

/** Keepalives on a slow HTTP response. They let a client distinguish a busy member from an unreachable member. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"

/** The bounds of the interval that a client can request, in milliseconds. */
const minInterval = 20
const maxInterval = 5000

const keepalive = Uint8Array.of(0)

/** `x-accel-buffering` stops nginx from buffering the keepalives. */
const headers = { "content-type": "application/octet-stream", "x-accel-buffering": "no" }

/**
 * Responds with `body`, and sends a zero byte every `requested` milliseconds until `body` is ready. A member without a
 * leader sends no keepalives, so that the client fails over. A disconnect closes the request's scope, which interrupts
 * `body`.
 */
export const withKeepalives = Effect.fnUntraced(
  function*(body: Effect.Effect<Uint8Array>, requested: number, hasLeader: Effect.Effect<boolean>) {
    // The request's header is missing or malformed.
    if (Number.isNaN(requested)) return HttpServerResponse.uint8Array(yield* body)
    const interval = Math.min(maxInterval, Math.max(minInterval, requested))
    const fiber = yield* Effect.forkScoped(body, { startImmediately: true })
    const poll = Effect.timeoutOption(Fiber.join(fiber), interval)
    const first = yield* poll
    if (Option.isSome(first)) return HttpServerResponse.uint8Array(first.value)
    const chunks = Stream.paginate(true, (isFirst) =>
      Effect.gen(function*() {
        const ready = isFirst ? Option.none() : yield* poll
        if (Option.isSome(ready)) return [[ready.value], Option.none<boolean>()] as const
        return [(yield* hasLeader) ? [keepalive] : [], Option.some(false)] as const
      }))
    return HttpServerResponse.stream(chunks, { headers })
  }
)

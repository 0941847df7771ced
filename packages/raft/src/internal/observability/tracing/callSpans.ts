/**
 * Tracing spans for calls: one per command, query and membership change, as a child of the caller's span.
 *
 * Spans of Effect's default tracer are never exported, and creating one can take longer than a command. Spans are
 * therefore created only if the caller has another tracer, such as `OtlpTracer`.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Tracer from "effect/Tracer"
import type { Index } from "../../../engine/data/LogPosition.ts"

export interface Call {
  readonly name: string
  readonly kind: Tracer.SpanKind
  readonly attributes: Readonly<Record<string, unknown>>
  /** Whether the span has no parent. */
  readonly root?: boolean
}

/** Receives a command's log index, and whether this node forwarded the command to the leader. */
export type Applied = (index: Index, isForwarded: boolean) => void

export const attributesOf = (
  { cluster = "raft", id }: { readonly cluster?: string | undefined; readonly id: string }
): Call["attributes"] => ({ "raft.cluster": cluster, "raft.node": id })

/** Builds the span descriptions for a service: `Counter.Add` for the command `Add` of `app/Counter`. */
export const ofService = (
  service: string,
  kind: Tracer.SpanKind,
  attributes: Call["attributes"]
): (tag: string) => Call => {
  const name = service.slice(service.lastIndexOf("/") + 1)
  return (tag) => ({ name: `${name}.${tag}`, kind, attributes: { ...attributes, "raft.service": service } })
}

/** Whether a tracer's spans are exported. Fibers represent Effect's default tracer as undefined. */
export const isRecorded = (tracer: Tracer.Tracer | undefined): boolean =>
  tracer !== undefined && tracer !== Tracer.nativeTracer

/** Runs a call. With tracing enabled, the call gets a span, and `make` gets a callback that records the log index. */
export const during = <A, E>(
  call: Call,
  make: (applied?: Applied) => Effect.Effect<A, E>
): Effect.Effect<A, E> =>
  Effect.withFiber((fiber) =>
    isRecorded(fiber.cache.tracer)
      ? Effect.useSpan(call.name, call, (span) =>
        make((index, isForwarded) => {
          span.attribute("raft.index", index)
          span.attribute("raft.forwarded", isForwarded)
        }))
      : make()
  )

/** Starts a call that completes through `resume`. May return an effect to run if the caller is interrupted. */
export type Start<A, E> = (
  resume: (result: Effect.Effect<A, E>) => void,
  applied?: Applied
) => Effect.Effect<void> | void

/**
 * Like `during`, for a callback-based call. Without tracing, the fiber runs one effect instead of three, which saves 7%
 * of a command's CPU time.
 */
export const callback = <A, E>(call: Call, start: Start<A, E>): Effect.Effect<A, E> =>
  Effect.callback((resume) =>
    isRecorded(Fiber.getCurrent()?.cache.tracer)
      ? resume(during(call, (applied) => Effect.callback((resume) => start(resume, applied))))
      : start(resume)
  )

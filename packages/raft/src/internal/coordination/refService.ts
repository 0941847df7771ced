/** The service behind a `ReplicatedRef`, and the caller's optimistic update loop. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Turns from "../../integration/Turns.ts"
import { Busy } from "../../RaftError.ts"
import * as Replicated from "../../Replicated.ts"
import * as InternalCommands from "../../shared/InternalCommands.ts"
import * as Monotonic from "../../shared/Monotonic.ts"
import * as PayloadCodecs from "../remote/protocol/payloadCodecs.ts"
import * as ClientStreams from "../service/watch/clientStreams.ts"
import { releaseBestEffort } from "./bestEffortRelease.ts"
import * as RefState from "./refState.ts"
import { workingCopyOf } from "./workingCopy.ts"

type RequestError = Replicated.RequestError

const ticket = { ticket: Schema.String }

const definitionOf = <A>(value: Schema.Codec<A, unknown>) => ({
  state: RefState.stateOf(value),
  commands: {
    /** Compare-and-set: writes the value if `after` is still the latest write. Returns whether it was written. */
    Write: Replicated.command({
      payload: { name: Schema.String, after: Schema.optionalKey(Schema.String), value },
      success: Schema.Boolean
    }),
    /** Joins the wait queue. */
    Join: Replicated.command({ payload: ticket }),
    /** A keep-alive: the caller is still computing its new value. */
    Stay: Replicated.command({ payload: ticket }),
    Leave: Replicated.command({ payload: ticket }),
    // Enables liveness probes of waiters (see `Turns`). From then on, a compare-and-set that bypasses the queue is
    // rejected.
    ...InternalCommands.hide({ EnableProbes: Replicated.command({}) })
  },
  queries: {
    Get: Replicated.query({ success: value }),
    /** The value, the ID of the write that set it, and whether the caller may update it now. */
    Read: Replicated.query({
      payload: ticket,
      success: PayloadCodecs.strict(Schema.Struct({ value, write: Schema.String, isTurn: Schema.Boolean }))
    }),
    /** Whether a waiter must retry. */
    MustAsk: Replicated.query({ payload: ticket, success: Schema.Boolean })
  }
})

type DefinitionOf<A> = ReturnType<typeof definitionOf<A>>

export type Ref<A> = Replicated.Client<DefinitionOf<A>>

export interface RefClass<Self, Id extends string, A> extends Replicated.ServiceClass<Self, Id, DefinitionOf<A>> {
  /** The layer that hosts the ref on a node. */
  readonly layer: Replicated.NodeLayer<Self>
}

export const Service =
  <Self>() =>
  <const Id extends string, A>(
    id: Id,
    { initial, schema }: { readonly schema: Schema.Codec<A, unknown>; readonly initial: NoInfer<A> }
  ): RefClass<Self, Id, A> => {
    const service = Replicated.Service<Self>()(id, definitionOf(schema))
    const layer = service.toLayer(
      { value: initial, write: "" },
      {
        Write: (state, write, _, now) => RefState.write(state, write, now),
        Join: (state, { ticket }, _, now) => [RefState.join(state, ticket, now), undefined],
        Stay: (state, { ticket }, _, now) => [RefState.keepAlive(state, ticket, now), undefined],
        Leave: (state, { ticket }, _, now) => [RefState.leave(state, ticket, now), undefined],
        ...Turns.probeHandlers,
        // With a selector, watches of the value do not rerun when only the wait queue changes.
        Get: Replicated.select(({ value }) => value, (value) => value),
        Read: (state, { ticket }) => ({
          value: state.value,
          write: state.write,
          isTurn: RefState.isTurn(state, ticket)
        }),
        MustAsk: (state, { ticket }) => RefState.mustRetry(state, ticket)
      },
      { due: RefState.due, onDue: RefState.onDue }
    )
    return Object.assign(service, { layer })
  }

/** Watches a query. The cast is safe because the results come from the query's typed handler. */
const watch = <A, Tag extends "Get" | "MustAsk">(ref: Ref<A>, tag: Tag, payload: Parameters<Ref<A>[Tag]>[0]) =>
  ClientStreams.watch(ref, { tag, payload, options: undefined }) as Stream.Stream<
    Effect.Success<ReturnType<Ref<A>[Tag]>>,
    RequestError
  >

export const changes = <A>(ref: Ref<A>): Stream.Stream<A, RequestError> => watch(ref, "Get", {})

export const set = <A>(ref: Ref<A>, value: A): Effect.Effect<void, RequestError> =>
  Effect.flatMap(Turns.drawTicket, (name) => Effect.asVoid(ref.Write({ name, value })))

/** Wraps a request that precedes the write. Such a request cannot change the value, so `Unknown` becomes `Busy`. */
const beforeWriting = <A>(request: Effect.Effect<A, RequestError>): Effect.Effect<A, RequestError> =>
  Effect.catchTag(request, "Unknown", ({ unreachable }) => {
    const reason = `the value was not changed: ${unreachable?.message ?? "the cluster did not respond in time"}`
    return Effect.fail(new Busy({ kind: "Unavailable", retryAfter: 1000, reason }))
  })

/** Waits to be woken. Times out periodically, so that the caller retries and detects a partitioned node. */
const waitInQueue = <A>(ref: Ref<A>, ticket: string): Effect.Effect<void, RequestError> =>
  watch(ref, "MustAsk", { ticket }).pipe(
    Stream.filter((mustRetry) => mustRetry),
    Stream.runHead,
    Effect.timeoutOption("30 seconds"),
    Effect.andThen(Effect.void)
  )

/**
 * Sends a keep-alive every second, without waiting for responses. A woken waiter expires after three seconds without a
 * keep-alive. The request timeout bounds the number of keep-alives in flight.
 */
const keepAlive = <A>(ref: Ref<A>, ticket: string): Effect.Effect<never> =>
  Effect.forever(Effect.delay(Effect.forkChild(Effect.ignore(ref.Stay({ ticket }))), "1 second"))

/** If a round trip exceeds this many milliseconds, a woken waiter could expire before it has updated the value. */
const slowRoundTrip = 600

export const modify = <A, B, E, R>(
  ref: Ref<A>,
  compute: (value: A) => Effect.Effect<readonly [reply: B, value: A], E, R>
): Effect.Effect<B, E | RequestError, R> =>
  Effect.flatMap(Turns.drawTicket, (name) => {
    const ticket = { ticket: name }
    let isQueued = false
    const joinQueue = beforeWriting(Effect.suspend(() => {
      isQueued = true
      return Turns.requestProbes(ref).pipe(Effect.andThen(ref.Join(ticket)), Effect.andThen(waitInQueue(ref, name)))
    }))
    // The last result of `compute`, reused until another caller writes. `compute` may block the process for so long
    // that the caller loses its turn. If that caller recomputed on every turn, it would retry forever.
    let computed: { readonly after: string; readonly reply: B; readonly next: A } | undefined
    const updateLoop = Effect.fnUntraced(function*(scope: Scope.Scope) {
      let isSlow = false
      while (true) {
        const sentAt = yield* Monotonic.now
        const { isTurn, value, write } = yield* beforeWriting(ref.Read(ticket))
        if (isQueued && !isSlow && (yield* Monotonic.now) - sentAt > slowRoundTrip) {
          isSlow = true
          yield* Effect.forkIn(keepAlive(ref, name), scope)
        }
        if (isTurn) {
          if (computed?.after !== write) {
            // Pass a copy, because `compute` may mutate its argument and return it.
            const copy = workingCopyOf(ref, value)
            const run = Effect.suspend(() => compute(copy.value))
            const [reply, next] = yield* isQueued && !isSlow ? Effect.raceFirst(run, keepAlive(ref, name)) : run
            if (Object.is(next, copy.value) && !copy.isMutated()) return reply
            computed = { after: write, reply, next }
          }
          if (yield* ref.Write({ name, after: write, value: computed.next })) {
            isQueued = false
            return computed.reply
          }
        }
        yield* joinQueue
      }
    })
    return Effect.ensuring(
      Effect.scopedWith(updateLoop),
      Effect.suspend(() => isQueued ? releaseBestEffort(ref.Leave(ticket)) : Effect.void)
    )
  })

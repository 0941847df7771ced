/** The service behind a `ReplicatedRef`, and how a caller changes its value. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { Busy } from "../../RaftError.ts"
import * as Replicated from "../../Replicated.ts"
import * as Turns from "../../shared/Turns.ts"
import * as ClientStreams from "../service/watch/clientStreams.ts"
import { atMostASecond } from "./bestEffortRelease.ts"
import * as RefState from "./refState.ts"

type RequestError = Replicated.RequestError

const ticket = { ticket: Schema.String }

const definitionOf = <A>(value: Schema.Codec<A, unknown>) => ({
  state: RefState.stateOf(value),
  commands: {
    /** Writes a value, if there was no write since `after`. Says whether it has. */
    Write: Replicated.command({
      payload: { name: Schema.String, after: Schema.optionalKey(Schema.String), value },
      success: Schema.Boolean
    }),
    /** Joins those who wait. */
    Join: Replicated.command({ payload: ticket }),
    /** Says that the caller still computes its value. */
    Stay: Replicated.command({ payload: ticket }),
    Leave: Replicated.command({ payload: ticket })
  },
  queries: {
    Get: Replicated.query({ success: value }),
    /** The value, the write that it comes from, and whether the caller may compute a new one. */
    Read: Replicated.query({
      payload: ticket,
      success: Schema.Struct({ value, write: Schema.String, isTurn: Schema.Boolean })
    }),
    /** Whether a caller that waits must ask again. */
    MustAsk: Replicated.query({ payload: ticket, success: Schema.Boolean })
  }
})

type DefinitionOf<A> = ReturnType<typeof definitionOf<A>>

export type Ref<A> = Replicated.Client<DefinitionOf<A>>

export interface RefClass<Self, Id extends string, A> extends Replicated.ServiceClass<Self, Id, DefinitionOf<A>> {
  /** The layer of the nodes. */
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
        Stay: (state, { ticket }, _, now) => [RefState.stay(state, ticket, now), undefined],
        Leave: (state, { ticket }, _, now) => [RefState.leave(state, ticket, now), undefined],
        // Those who join the line change no value.
        Get: Replicated.ofPart(({ value }) => value, (value) => value),
        Read: (state, { ticket }) => ({
          value: state.value,
          write: state.write,
          isTurn: RefState.isTurn(state, ticket)
        }),
        MustAsk: (state, { ticket }) => RefState.mustAsk(state, ticket)
      },
      { due: RefState.due, onDue: RefState.onDue }
    )
    return Object.assign(service, { layer })
  }

/** The answers come from the handler of the query, and the compiler checked that type. */
const watch = <A, Tag extends "Get" | "MustAsk">(ref: Ref<A>, tag: Tag, payload: Parameters<Ref<A>[Tag]>[0]) =>
  ClientStreams.watch(ref, { tag, payload, options: undefined }) as Stream.Stream<
    Effect.Success<ReturnType<Ref<A>[Tag]>>,
    RequestError
  >

export const changes = <A>(ref: Ref<A>): Stream.Stream<A, RequestError> => watch(ref, "Get", {})

export const set = <A>(ref: Ref<A>, value: A): Effect.Effect<void, RequestError> =>
  Effect.flatMap(Turns.drawTicket, (name) => Effect.asVoid(ref.Write({ name, value })))

/** What fails before the write has changed nothing, whatever became of the request. */
const beforeWriting = <A>(request: Effect.Effect<A, RequestError>): Effect.Effect<A, RequestError> =>
  Effect.catchTag(
    request,
    "Unknown",
    ({ message }) => Effect.fail(new Busy({ retryAfter: 1000, reason: `the value was not changed: ${message}` }))
  )

/** Stands in the line until it is the caller's turn. Asks again at times, to notice that its node is cut off. */
const waitInLine = <A>(ref: Ref<A>, ticket: string): Effect.Effect<void, RequestError> =>
  watch(ref, "MustAsk", { ticket }).pipe(
    Stream.filter((mustAsk) => mustAsk),
    Stream.runHead,
    Effect.timeoutOption("30 seconds"),
    Effect.andThen(Effect.void)
  )

/** Says every second that the caller still computes: a caller that is silent for three loses its turn. */
const stay = <A>(ref: Ref<A>, ticket: string): Effect.Effect<never> =>
  Effect.forever(Effect.delay(Effect.ignore(ref.Stay({ ticket })), "1 second"))

export const modify = <A, B, E, R>(
  ref: Ref<A>,
  compute: (value: A) => Effect.Effect<readonly [reply: B, value: A], E, R>
): Effect.Effect<B, E | RequestError, R> =>
  Effect.flatMap(Turns.drawTicket, (name) => {
    const ticket = { ticket: name }
    let isInLine = false
    const joinLine = beforeWriting(Effect.suspend(() => {
      isInLine = true
      return Effect.andThen(ref.Join(ticket), waitInLine(ref, name))
    }))
    const inTurn = Effect.gen(function*() {
      while (true) {
        const { isTurn, value, write } = yield* beforeWriting(ref.Read(ticket))
        if (isTurn) {
          const computed = Effect.suspend(() => compute(value))
          const [reply, next] = yield* isInLine ? Effect.raceFirst(computed, stay(ref, name)) : computed
          if (Object.is(next, value)) return reply
          if (yield* ref.Write({ name, after: write, value: next })) {
            isInLine = false
            return reply
          }
        }
        yield* joinLine
      }
    })
    return Effect.ensuring(inTurn, Effect.suspend(() => isInLine ? atMostASecond(ref.Leave(ticket)) : Effect.void))
  })

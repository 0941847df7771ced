/**
 * How a typed service is described: the schemas of its state, commands and queries, and the types that follow from
 * them. `Replicated` exports all of it.
 */
import type * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import type * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type { Index, LogPosition } from "../../engine/data/LogPosition.ts"
import type * as Raft from "../../Raft.ts"
import type { MembershipError } from "../../RaftError.ts"
import type * as StateMachine from "../../StateMachine.ts"
import type { Storage, StorageError } from "../../Storage.ts"
import type { Transport, TransportError } from "../../Transport.ts"
import type { Place } from "../commands/changes/changeBuffer.ts"
import type { RequestError } from "../driver/requests/requestErrors.ts"

type Codec = Schema.Codec<unknown, unknown>
type Fields = Readonly<Record<string, Codec>>

/**
 * The schemas of a command or query. Payloads are checked, because they come out of the log. Replies are not checked: a
 * reply goes from the handler to the caller inside one process.
 */
interface Operation<Payload extends Codec, Success extends Codec> {
  readonly payload: Payload
  readonly success: Success
}

/**
 * The schemas of a command: an operation that may change the state, and is written to the log.
 *
 * @category models
 * @since 0.1.0
 */
export interface Command<
  out Payload extends Codec = Codec,
  out Success extends Codec = Codec,
  out Error extends Codec = Codec
> extends Operation<Payload, Success> {
  readonly _tag: "Command"
  /** The command's own errors. Its function fails by returning `Result.fail(error)`. */
  readonly error?: Error
}

/**
 * The schemas of a query: an operation that reads the state, and is not written to the log.
 *
 * @category models
 * @since 0.1.0
 */
export interface Query<out Payload extends Codec = Codec, out Success extends Codec = Codec>
  extends Operation<Payload, Success>
{
  readonly _tag: "Query"
}

/** The schema of a payload that was given as a schema or by its fields. */
type PayloadSchema<P extends Codec | Fields> = P extends Codec ? P
  : P extends Schema.Struct.Fields ? Schema.Struct<P>
  : never

const payloadSchema = (payload: Codec | Fields = {}): Codec =>
  Schema.isSchema(payload) ? payload : Schema.Struct(payload)

/**
 * Describes a command by its payload and the schema of its reply. The payload is a schema, or the fields of a struct.
 * Both may be left out. With a schema for `error`, the command's function may return `Result.fail(error)`. Then nothing
 * changes, and the caller fails with the error.
 *
 * @category constructors
 * @since 0.1.0
 */
export function command<S extends Codec, E extends Codec, const P extends Codec | Fields = {}>(options: {
  readonly payload?: P
  readonly success: S
  readonly error: E
}): { readonly _tag: "Command"; readonly payload: PayloadSchema<P>; readonly success: S; readonly error: E }
export function command<S extends Codec, const P extends Codec | Fields = {}>(options: {
  readonly payload?: P
  readonly success: S
}): { readonly _tag: "Command"; readonly payload: PayloadSchema<P>; readonly success: S }
export function command<E extends Codec, const P extends Codec | Fields = {}>(options: {
  readonly payload?: P
  readonly error: E
}): { readonly _tag: "Command"; readonly payload: PayloadSchema<P>; readonly success: Schema.Void; readonly error: E }
export function command<const P extends Codec | Fields = {}>(options: {
  readonly payload?: P
}): { readonly _tag: "Command"; readonly payload: PayloadSchema<P>; readonly success: Schema.Void }
export function command({ payload, success = Schema.Void, ...error }: {
  readonly payload?: Codec | Fields
  readonly success?: Codec
  readonly error?: Codec
}): Command {
  return { _tag: "Command", ...error, payload: payloadSchema(payload), success }
}

/**
 * Describes a query by the schema of its reply and its payload, if it has one. The payload is a schema, or the fields
 * of a struct.
 *
 * @category constructors
 * @since 0.1.0
 */
export function query<S extends Codec, const F extends Schema.Struct.Fields = {}>(options: {
  readonly payload?: F
  readonly success: S
}): { readonly _tag: "Query"; readonly payload: Schema.Struct<F>; readonly success: S }
export function query<S extends Codec, P extends Codec>(options: {
  readonly payload: P
  readonly success: S
}): { readonly _tag: "Query"; readonly payload: P; readonly success: S }
export function query({ payload = {}, success }: {
  readonly payload?: Codec | Schema.Struct.Fields
  readonly success: Codec
}): Omit<Query, "payload"> & { readonly payload: Schema.Top } {
  return { _tag: "Query", payload: Schema.isSchema(payload) ? payload : Schema.Struct(payload), success }
}

/**
 * The schemas of a service: its state, its commands and its queries.
 *
 * @category models
 * @since 0.1.0
 */
export interface Definition {
  readonly state: Codec
  readonly commands: Readonly<Record<string, Command>>
  readonly queries: Readonly<Record<string, Query>>
}

export type PayloadOf<O extends Command | Query> = O["payload"]["Type"]
export type ReplyOf<O extends Command | Query> = O["success"]["Type"]
type ErrorOf<O extends Command> = O extends { readonly error: infer E extends Codec } ? E["Type"] : never

export type { RequestError }

/** How fresh the answer of a query must be. */
export type QueryOptions = Raft.ReadOptions

/**
 * The client of a service: one function for each command and query. The caller may omit a payload without required
 * fields.
 *
 * @category models
 * @since 0.1.0
 */
export type Client<D extends Definition> =
  & {
    readonly [T in keyof D["commands"]]: {} extends PayloadOf<D["commands"][T]> ? (
        payload?: PayloadOf<D["commands"][T]>
      ) => Effect.Effect<ReplyOf<D["commands"][T]>, RequestError | ErrorOf<D["commands"][T]>>
      : (
        payload: PayloadOf<D["commands"][T]>
      ) => Effect.Effect<ReplyOf<D["commands"][T]>, RequestError | ErrorOf<D["commands"][T]>>
  }
  & {
    readonly [T in keyof D["queries"]]: {} extends PayloadOf<D["queries"][T]> ? (
        payload?: PayloadOf<D["queries"][T]>,
        options?: QueryOptions
      ) => Effect.Effect<ReplyOf<D["queries"][T]>, RequestError>
      : (
        payload: PayloadOf<D["queries"][T]>,
        options?: QueryOptions
      ) => Effect.Effect<ReplyOf<D["queries"][T]>, RequestError>
  }

/**
 * One function for each command and query. A command's function returns the new state and the reply; its third argument
 * is the command's position in the log. A query's function returns the reply; its third argument is the index of the
 * last applied entry.
 *
 * @category models
 * @since 0.1.0
 */
export type Handlers<D extends Definition> =
  & {
    readonly [T in keyof D["commands"]]: (
      state: D["state"]["Type"],
      payload: PayloadOf<D["commands"][T]>,
      at: LogPosition
    ) => readonly [state: D["state"]["Type"], reply: ReplyOf<D["commands"][T]>]
  }
  & {
    readonly [T in keyof D["queries"]]: (
      state: D["state"]["Type"],
      payload: PayloadOf<D["queries"][T]>,
      applied: Index
    ) => ReplyOf<D["queries"][T]>
  }

/**
 * A time on a clock that all nodes agree on, in milliseconds.
 *
 * It is no date: the clock began at 0 with the cluster, and stands still while there is no leader. Only differences
 * mean something, for instance how much time is left. It stays at 0 as long as some member runs a version without it.
 *
 * @category models
 * @since 0.1.0
 */
export type ClusterTime = number & { readonly "no date"?: never }

/**
 * The functions that `toLayer` takes: those of `Handlers`, with more to know and to answer.
 *
 * Their fourth argument is the time. A command gets the time that all nodes have beside it. For a query the time moves
 * on between two commands, and never goes back on one node. A node that has started anew counts from then on, until the
 * next command tells it the time. A command that has an `error` may return
 * `Result.fail(error)` instead of a new state.
 *
 * @category models
 * @since 0.1.0
 */
export type Functions<D extends Definition> =
  & {
    readonly [T in keyof D["commands"]]: (
      state: D["state"]["Type"],
      payload: PayloadOf<D["commands"][T]>,
      at: LogPosition,
      now: ClusterTime
    ) =>
      | readonly [state: D["state"]["Type"], reply: ReplyOf<D["commands"][T]>]
      | Result.Result<never, ErrorOf<D["commands"][T]>>
  }
  & {
    readonly [T in keyof D["queries"]]: (
      state: D["state"]["Type"],
      payload: PayloadOf<D["queries"][T]>,
      applied: Index,
      now: ClusterTime
    ) => ReplyOf<D["queries"][T]>
  }

/**
 * A state that an earlier release of the service had, and how the current one is made of it.
 *
 * @category models
 * @since 0.1.0
 */
export interface EarlierState<out State> {
  readonly schema: Codec
  readonly migrate: (earlier: unknown) => State
}

/**
 * Describes the state of an earlier release, so that its snapshots can still be restored.
 *
 * **Example** (A total that became a struct)
 *
 * ```ts
 * Counter.toLayer({ total: 0, count: 0 }, handlers, {
 *   earlier: [Replicated.earlierState(Schema.Int, (total) => ({ total, count: 0 }))]
 * })
 * ```
 *
 * @category constructors
 * @since 0.1.0
 */
export const earlierState = <S extends Codec, State>(
  schema: S,
  migrate: (earlier: S["Type"]) => State
): EarlierState<State> => ({ schema, migrate })

/**
 * What `toLayer` needs to know of earlier releases, and of states that change as time passes.
 *
 * @category models
 * @since 0.1.0
 */
export interface LayerOptions<State> {
  /**
   * When the state next changes by itself, on the clock that the functions get as `now`; infinity for never. The node
   * calls it after each batch of commands, so it should be quick. It takes effect once all members run a release that
   * has it.
   */
  readonly due?: ((state: State) => number) | undefined
  /** Returns the state that holds from `now` on. No command or query after the time of `due` sees the earlier state. */
  readonly onDue?: ((state: State, now: number) => State) | undefined
  /** Every earlier state of the service, the first one first. A release that changes the state adds one at the end. */
  readonly earlier?: ReadonlyArray<EarlierState<State>> | undefined
}

/**
 * Makes the layer of a node that runs the service.
 *
 * @category models
 * @since 0.1.0
 */
export interface NodeLayer<Self> {
  (
    options: Raft.Options
  ): Layer.Layer<Self | Raft.Raft, StorageError | TransportError | MembershipError, Storage | Transport>
  /** Makes a new state machine, as each node does for itself. Tests use it without a cluster. */
  readonly machine: Effect.Effect<StateMachine.StateMachine["Service"]>
}

/**
 * What a node applies, without the node. Tests that compare two releases of a program use it.
 *
 * @category models
 * @since 0.1.0
 */
export interface Description {
  /** Makes a new state machine, as each node does for itself. */
  readonly machine: Effect.Effect<StateMachine.StateMachine["Service"]>
  /** The schema of each command's payload, by the name that the command has in the log. */
  readonly payloads: Readonly<Record<string, Codec>>
  /** Encodes a command as the log stores it. */
  readonly encodeCommand: (name: string, payload: unknown) => Uint8Array
}

/**
 * The class of a replicated service: the key of its client, and constructors for nodes and commands.
 *
 * @category models
 * @since 0.1.0
 */
export interface ServiceClass<Self, Id extends string, D extends Definition>
  extends Context.ServiceClass<Self, Id, Client<D>>
{
  /**
   * Makes nodes that start with the state `initial` and run `handlers`. Both must be the same on every node of a
   * cluster, also after an upgrade.
   */
  readonly toLayer: (
    initial: D["state"]["Type"],
    handlers: Functions<D>,
    options?: LayerOptions<D["state"]["Type"]>
  ) => NodeLayer<Self>
  /** Encodes a command as the log stores it. Tests and tools that read a log use it. */
  readonly encodeCommand: <T extends keyof D["commands"] & string>(
    tag: T,
    payload: PayloadOf<D["commands"][T]>
  ) => Uint8Array
}

/** What `watch` takes after the name of a query: the caller may omit a payload without required fields. */
export type WatchArguments<Payload> = {} extends Payload ? [payload?: Payload, options?: QueryOptions]
  : [payload: Payload, options?: QueryOptions]

/**
 * What has changed a service.
 *
 * - `Applied`: a command took effect. `at` is its place, and `now` the time on the clock of the cluster.
 * - `Due`: the state has changed by itself, by the `onDue` of `toLayer`.
 * - `Missed`: changes are gone. Read what you need by queries; the stream goes on after `at`.
 *
 * @category models
 * @since 0.1.0
 */
export type Change<D extends Definition> =
  | {
    readonly [T in keyof D["commands"]]: {
      readonly _tag: "Applied"
      readonly tag: T
      readonly payload: PayloadOf<D["commands"][T]>
      readonly reply: ReplyOf<D["commands"][T]>
      readonly at: Place
      readonly now: number
    }
  }[keyof D["commands"]]
  | { readonly _tag: "Due"; readonly at: Place; readonly now: number }
  | { readonly _tag: "Missed"; readonly at: Place }

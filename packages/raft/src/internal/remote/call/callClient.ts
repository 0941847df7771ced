/** The operator's side of a call to a typed service; see `callApi.ts`. */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import { Busy, NotLeader, Unknown, Unreachable } from "../../../RaftError.ts"
import * as MemberSearch from "../../../shared/MemberSearch.ts"
import type { Status } from "../../observability/status/status.ts"
import { messageOf } from "../../reporting/defects.ts"
import { isTooDeep, tooDeep } from "../../schema/values/depthLimit.ts"
import * as CommandQueue from "../client/commandQueue.ts"
import * as Failover from "../client/failover.ts"
import * as QueryQueue from "../client/queryQueue.ts"
import type { TransportEndpoints } from "../client/transportEndpoints.ts"
import { Remote } from "../operator/operatorClient.ts"
import type { Call } from "../protocol/clientMessages.ts"
import * as CallApi from "./callApi.ts"
import * as RelayedEndpoints from "./relayedEndpoints.ts"

export interface Request<E = never> {
  /** The ID of the service. */
  readonly service: string
  /** The name of a command or query. */
  readonly name: string
  /**
   * The JSON of the payload, up to 262,144 characters. It may omit fields with a default. An effect runs only if the
   * command or query has a payload. Default: `{}`.
   */
  readonly payload?: Schema.Json | Effect.Effect<Schema.Json, E> | undefined
  /** Allows a command. Default: `false`. */
  readonly mayWrite?: boolean | undefined
  /** Shows the contents of `Redacted` values instead of `"<redacted>"`. Default: `false`. */
  readonly showsRedacted?: boolean | undefined
  /** The consistency of a query. Default: `"linearizable"`. */
  readonly consistency?: "linearizable" | "lease" | "stale" | undefined
  /** The members to use, in order of preference. Default: all members except witnesses. */
  readonly nodes?: ReadonlyArray<string> | undefined
}

export interface Link {
  readonly endpoints: TransportEndpoints
  readonly name: string | undefined
  readonly timeout: number
  readonly requestTimeout: number
  readonly statusOf: (node: string) => Effect.Effect<Status, Unreachable>
}

/** Lists the members that have a state, starting with the first that responds. */
const discover = Effect.fnUntraced(function*({ endpoints, statusOf }: Link) {
  if (endpoints.members().length === 0) return []
  const { id, members } = yield* Effect.raceAll(endpoints.members().map(statusOf))
  const isWitness = (node: string) => members.some((member) => member.id === node && member.isWitness === true)
  return Arr.dedupe([id, ...endpoints.members()]).filter((node) => !isWitness(node))
})

/** If all nodes fail, these refusals of a running node say more than the absence of another. The first says most. */
const refusals = ["NotFound", "Forbidden", "Version"] as const

/** Returns the first response, and the nodes with its sender first. */
const onFirst = Effect.fnUntraced(function*<A>(
  nodes: ReadonlyArray<string>,
  request: (node: string) => Effect.Effect<A, CallApi.CallError | Unreachable>
) {
  const found = yield* MemberSearch.first(nodes, request, "CallError")
  if (Result.isSuccess(found)) return [found.success.response, Arr.dedupe([found.success.id, ...nodes])] as const
  const errors = [...found.failure.values()]
  const [refusal] = refusals.flatMap((refusal) => errors.filter(({ reason }) => reason === refusal))
  return yield* refusal ?? errors[0] ??
    new Unreachable({ node: "the cluster", reason: "Unlisted", detail: "no member is known" })
})

const sendCommand = (options: CommandQueue.Options, call: Call) =>
  Effect.flatMap(CommandQueue.make(options), (add) => Effect.callback<unknown, unknown>((resume) => add(call, resume)))

/** A query changes nothing, so its timeout is no unknown outcome. */
const sendQuery = (options: CommandQueue.Options, call: Call, consistency: Request["consistency"] = "linearizable") =>
  QueryQueue.make(options).pipe(
    Effect.flatMap((add) => Effect.callback<unknown, unknown>((resume) => add(call, { consistency }, resume))),
    Effect.mapError((error) => {
      if (!(error instanceof Unknown)) return error
      const cause = error.unreachable === undefined ? "" : ` (${error.unreachable.message})`
      return new Busy({ kind: "Unavailable", retryAfter: 1000, reason: `no member served the query in time${cause}` })
    })
  )

const asJson = Schema.decodeUnknownSync(Schema.Json)

/** Separates a declared error, which is plain JSON here, from the errors of the request. */
const replyOf = <R>(sent: Effect.Effect<unknown, unknown, R>) =>
  sent.pipe(
    Effect.matchEffect({
      onSuccess: (reply) => Effect.succeed(Result.succeed(asJson(reply))),
      onFailure: (error) =>
        error instanceof NotLeader || error instanceof Busy || error instanceof Unknown
          ? Effect.fail(error)
          : Effect.succeed(Result.fail(asJson(error)))
    }),
    Effect.catchDefect((defect) => Effect.fail(new CallApi.CallError({ reason: "Defect", message: messageOf(defect) })))
  )

const textOf = (payload: Schema.Json): Effect.Effect<string, CallApi.CallError> => {
  if (isTooDeep(payload)) {
    return Effect.fail(new CallApi.CallError({ reason: "Invalid", message: `the payload is invalid: ${tooDeep}` }))
  }
  const text = JSON.stringify(payload)
  return text.length > CallApi.maxPayloadLength ? Effect.fail(CallApi.tooLarge()) : Effect.succeed(text)
}

const isLazy = <E>(payload: Request<E>["payload"]): payload is Effect.Effect<Schema.Json, E> => Effect.isEffect(payload)

export const call = Effect.fnUntraced(function*<E>(link: Link, request: Request<E>) {
  const { consistency, mayWrite = false, name, payload: given = {}, service, showsRedacted = false } = request
  const [{ hasPayload, isCommand }, nodes] = yield* onFirst(
    request.nodes ?? (yield* discover(link)),
    (node) => new Remote(node, link).ask(CallApi.lookUp, { service, name })
  )
  if (isCommand && !mayWrite) {
    const message = `${service}.${name} is a command, and may change the state`
    return yield* new CallApi.CallError({ reason: "ReadOnly", message })
  }
  const payload = yield* textOf(!isLazy<E>(given) ? given : hasPayload ? yield* given : {})
  const [completed] = yield* onFirst(
    nodes,
    (node) => new Remote(node, link).ask(CallApi.prepare, { service, name, payload })
  )
  const prepared: Call = [service, name, JSON.parse(completed)]
  const failover = Failover.make(RelayedEndpoints.make(link.endpoints, nodes, showsRedacted))
  const options = { failover, requestTimeout: link.requestTimeout }
  if (!isCommand) return yield* replyOf(sendQuery(options, prepared, consistency))
  // The record comes first, so that the history also has a command whose operator never learns the outcome.
  yield* onFirst(nodes, (node) =>
    Effect.catchTag(
      new Remote(node, link).run(CallApi.record, { service, name, by: link.name }),
      "Unknown",
      () => Effect.fail(new Unreachable({ node, reason: "Absent", detail: "the connection was lost" }))
    ))
  return yield* replyOf(sendCommand(options, prepared))
}, Effect.scoped)

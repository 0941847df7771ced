/**
 * Clients of typed services outside of the cluster: in workers, in other programs and in browsers. `Replicated` exports
 * all of it.
 *
 * A client has the same functions as a node. It finds the leader, repeats lost requests, and waits while the nodes
 * elect a leader. A command counts once, however often it was sent.
 *
 * @since 0.1.0
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import type { Member } from "../../engine/data/membership/Member.ts"
import { Raft } from "../../Raft.ts"
import { Transport, type TransportError } from "../../Transport.ts"
import { drawName } from "../commands/sessions/sessionKey.ts"
import { share } from "../driver/peers/channels.ts"
import * as Deadlines from "../primitives/deadlines.ts"
import type { Endpoints } from "../remote/client/failover.ts"
import * as HttpEndpoints from "../remote/client/httpEndpoints.ts"
import * as RemoteClient from "../remote/client/remoteClient.ts"
import { checkTime } from "../remote/client/retryPolicy.ts"
import * as TransportEndpoints from "../remote/client/transportEndpoints.ts"
import { readRequest } from "../remote/protocol/clientMessages.ts"
import type { RequestServer } from "../remote/server/clientServer.ts"
import * as HttpHooks from "../remote/server/httpHooks.ts"
import * as Registry from "../service/registry.ts"
import * as Authorization from "./authorization.ts"
import * as NodeAccess from "./nodeAccess.ts"

type Services = ReadonlyArray<Context.Key<unknown, unknown>>

/**
 * @category models
 * @since 0.1.0
 */
export interface RequestOptions {
  /** How long a caller waits for an answer, in milliseconds. The default is 5000. */
  readonly requestTimeout?: number | undefined
}

/**
 * @category models
 * @since 0.1.0
 */
export interface ClientOptions extends RequestOptions {
  /** Some members of the cluster. The client learns of the others. */
  readonly members: ReadonlyArray<Member>
  /** The name of the cluster, as its nodes have it. The default is `"raft"`. */
  readonly cluster?: string | undefined
}

/**
 * @category models
 * @since 0.1.0
 */
export interface HttpClientOptions extends RequestOptions {
  /**
   * The URLs of the routes that call `answer`, one for each member. One URL is enough if a proxy stands before the
   * members.
   */
  readonly urls: ReadonlyArray<string>
  /**
   * Sent with each request, for instance to sign in. An effect is evaluated for each request, and once more if the
   * server does not accept the headers, so it can renew a token.
   */
  readonly headers?: Headers | Effect.Effect<Headers> | undefined
}

type Headers = Readonly<Record<string, string>>

const defaultTimeout = 5000

const layerOf = <const S extends Services, E, R>(
  services: S,
  endpoints: Effect.Effect<Endpoints, E, R>,
  { requestTimeout = defaultTimeout }: RequestOptions
): Layer.Layer<S[number]["Identifier"], E, Exclude<R, Scope.Scope>> =>
  Layer.effectContext(Effect.gen(function*() {
    yield* checkTime("requestTimeout", requestTimeout)
    const clientOf = yield* RemoteClient.make(yield* endpoints, requestTimeout)
    const all = services.map((service) => [service.key, clientOf(Registry.find(service))] as const)
    return Context.makeUnsafe<S[number]["Identifier"]>(new Map(all))
  }))

/**
 * Clients that use the port of the nodes. They need a `Transport` that can be a client, such as
 * `TcpTransport.layerClient`.
 *
 * @category layers
 * @since 0.1.0
 */
export const client = <const S extends Services>(
  services: S,
  options: ClientOptions
): Layer.Layer<S[number]["Identifier"], TransportError, Transport> => {
  const endpoints = Effect.gen(function*() {
    const transport = yield* Transport
    const connection = yield* transport.join({
      cluster: options.cluster ?? "raft",
      node: `client-${yield* drawName}`,
      incarnation: 0,
      attributes: {},
      isClient: true
    }, () => {})
    return yield* TransportEndpoints.make(connection, share(connection.notes)("clients"), options.members)
  })
  return layerOf(services, endpoints, options)
}

/**
 * Clients that use HTTP, for browsers and for programs behind a proxy. Add `ClientRoute.layer` of
 * `@effect-raft/transport` to the HTTP server of each node.
 *
 * @category layers
 * @since 0.1.0
 */
export const clientHttp = <const S extends Services>(
  services: S,
  options: HttpClientOptions
): Layer.Layer<S[number]["Identifier"]> =>
  layerOf(
    services,
    Effect.map(Deadlines.make, (deadlines) => HttpEndpoints.make(options.urls, options.headers ?? {}, deadlines)),
    options
  )

/**
 * @category models
 * @since 0.1.0
 */
export interface AnswerOptions {
  /** What the sender may use. By default that is all of the services. */
  readonly allows?: Authorization.Allowed | undefined
}

/**
 * Says that there is no session yet, as a member of an earlier release does. The client then sends its command without
 * one, and hears why it is refused. A visitor who may send no command cannot fill the list of sessions.
 */
const withoutSession = "{\"seen\":0}"

const opensSession = (text: string): boolean => {
  const request = readRequest(text)
  return request !== undefined && "do" in request && request.do.length === 0
}

const lineOf = (services: RequestServer["services"], { allows }: AnswerOptions) => ({
  maxBytes: Number.POSITIVE_INFINITY,
  ...(allows !== undefined && { services: Authorization.limit(services, allows) })
})

/**
 * Answers a request of `clientHttp` on a node: the body of the request is the argument, and the answer is the body of
 * the response. It is for servers that cannot use `ClientRoute` of `@effect-raft/transport`. Put it behind the guards
 * of your other routes, and accept only `application/json`: otherwise every web site can send commands in the name of
 * your users.
 *
 * @category combinators
 * @since 0.1.0
 */
export const answer = (request: string, options: AnswerOptions = {}): Effect.Effect<string, never, Raft> =>
  Effect.flatMap(Raft, (raft) => {
    const server = NodeAccess.server.find(raft)
    if (server === undefined) return Effect.die(new Error("this node runs no typed service"))
    const { allows } = options
    const mayCommand = allows === undefined || Authorization.hasCommands(server.services, allows)
    if (!mayCommand && opensSession(request)) return Effect.succeed(withoutSession)
    const line = lineOf(server.services, options)
    return HttpHooks.during((isClosing) => server.answer(request, { ...line, isClosing }))
  })

/**
 * HTTP responses with the result of a query, for the handlers of an `HttpApi`.
 *
 * This module needs `effect` 4.1.4 or later. It uses `effect/http` and `effect/http-api`, which Effect may change in a
 * minor version. Only applications that import this module are affected.
 */
import * as QueryJson from "effect-raft/integration/QueryJson"
import type * as Replicated from "effect-raft/Replicated"
import type * as Effect from "effect/Effect"
import * as HttpApi from "effect/http-api/HttpApi"
import type * as HttpApiEndpoint from "effect/http-api/HttpApiEndpoint"
import * as HttpApiGroup from "effect/http-api/HttpApiGroup"
import * as HttpApiSchema from "effect/http-api/HttpApiSchema"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"

type Respond = QueryJson.Respond<HttpServerResponse.HttpServerResponse>

/** Leaves the result to `HttpApi`. */
const decline: Respond = () => undefined

const responderOfSole = (status: number, success: Schema.Top): Respond => {
  const hasHeaders = HttpApiSchema.isWithHeaders(success) || HttpApiSchema.getEncodeToWithHeadersParts(success)
  const { _tag, contentType } = HttpApiSchema.getResponseEncodingSchema(success)
  if (hasHeaders || _tag !== "Json" || HttpApiSchema.isNoContent(success.ast)) return decline
  // The endpoint has wrapped the application's schema with `Schema.toCodecJson`.
  if (!Predicate.hasProperty(success, "schema") || !Schema.isSchema(success.schema)) return decline
  return QueryJson.responder(
    Schema.make(success.schema.ast),
    (text) => HttpServerResponse.text(text, { status, contentType })
  )
}

const makeResponder = (endpoint: HttpApiEndpoint.Constraint): Respond => {
  let respond = decline
  // Effect has no other public way to read the status of a schema.
  HttpApi.reflect(HttpApi.make("api").add(HttpApiGroup.make("group").add(endpoint)), {
    onGroup: () => {},
    onEndpoint: ({ endpoint: { disableCodecs, success }, successes: [sole] }) => {
      if (sole !== undefined && success.size === 1 && !disableCodecs) respond = responderOfSole(sole[0], sole[1][0])
    }
  })
  return respond
}

const responders = new WeakMap<HttpApiEndpoint.Constraint, Respond>()

/**
 * Runs a query, and responds with its result, encoded with the endpoint's `success` schema. It takes the arguments of
 * the query's function, and fails as that function does. If the endpoint has several `success` schemas, response
 * headers, an effectful encoder or a format other than JSON, it returns the result for `HttpApi` to encode.
 *
 * A stored row is encoded once, and later responses reuse its text. The process caches up to 131,072 rows and 64 MiB.
 * A row is not cached if it is plain JSON already, which is as fast without a cache. Neither is it if it holds bytes, a
 * map, a set, `Redacted` or untyped JSON, or if its schema has a check or a transformation of your own.
 *
 * **Example** (The handler of an endpoint)
 *
 * ```ts
 * group.handle("page", ({ endpoint, query }) => QueryResponse.json(endpoint, Blog, "Page", query))
 * ```
 *
 * @category constructors
 */
export const json = <Self, Id extends string, D extends Replicated.Definition, T extends keyof D["queries"] & string>(
  endpoint: HttpApiEndpoint.Constraint,
  service: Replicated.ServiceClass<Self, Id, D>,
  query: T,
  ...args: QueryJson.Arguments<D["queries"][T]>
): Effect.Effect<
  HttpServerResponse.HttpServerResponse | QueryJson.ReplyOf<D["queries"][T]>,
  Replicated.QueryError<D["queries"][T]>,
  Self
> => {
  let respond = responders.get(endpoint)
  if (respond === undefined) responders.set(endpoint, respond = makeResponder(endpoint))
  return QueryJson.run(respond, service, query, ...args)
}

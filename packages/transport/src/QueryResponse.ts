/**
 * HTTP responses with the result of a query, for the handlers of an `HttpApi`.
 *
 * This module uses `effect/http` and `effect/http-api`, which Effect may change in a minor version. Only applications
 * that import this module are affected.
 */
import * as QueryJson from "effect-raft/integration/QueryJson"
import type * as Replicated from "effect-raft/Replicated"
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import * as HttpApi from "effect/http-api/HttpApi"
import type * as HttpApiEndpoint from "effect/http-api/HttpApiEndpoint"
import type * as HttpApiGroup from "effect/http-api/HttpApiGroup"
import * as HttpApiSchema from "effect/http-api/HttpApiSchema"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"

type Respond = QueryJson.Respond<HttpServerResponse.HttpServerResponse>

/** Leaves the result to `HttpApi`. */
const decline: Respond = () => undefined

/** Before `effect` 4.1.4, there is no public way to read the headers and the format of a response. */
const canInspect: boolean = "getEncodeToWithHeadersParts" in HttpApiSchema

/** The cached text is that of the default options. Others may reject a result, or select another member of a union. */
const hasParseOptions = (annotations: Context.Context<never>): boolean => {
  const options = Context.getOrUndefined(annotations, HttpApi.SuccessParseOptions) ??
    Context.getOrUndefined(annotations, HttpApi.ParseOptions)
  return Object.keys(options ?? {}).length > 0
}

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

const makeResponder = <Id extends string, Groups extends HttpApiGroup.Constraint>(
  api: HttpApi.HttpApi<Id, Groups>,
  endpoint: HttpApiEndpoint.Constraint
): Respond => {
  const found: Array<Respond> = []
  HttpApi.reflect(api, {
    predicate: (each) => Object.is(each.endpoint, endpoint),
    onGroup: () => {},
    onEndpoint: ({ endpoint: { disableCodecs, success }, mergedAnnotations, successes: [sole] }) => {
      const isPlain = canInspect && success.size === 1 && !disableCodecs && !hasParseOptions(mergedAnnotations)
      found.push(isPlain && sole !== undefined ? responderOfSole(sole[0], sole[1][0]) : decline)
    }
  })
  // Several groups may share the endpoint, each with its own annotations.
  return found.includes(decline) ? decline : found[0] ?? decline
}

/** The responders of each API. */
const responders = new WeakMap<object, WeakMap<HttpApiEndpoint.Constraint, Respond>>()

/**
 * Runs a query, and responds with its result, encoded with the endpoint's `success` schema. It takes the API of the
 * handler's group, the endpoint, and the arguments of the query's function. It fails as that function does.
 *
 * It returns the result for `HttpApi` to encode if the endpoint has several `success` schemas, response headers, an
 * effectful encoder, a format other than JSON, `disableCodecs` or parse options, or if `effect` is older than 4.1.4.
 * Set `HttpApi.SuccessParseOptions` to `{}` to exempt responses from `HttpApi.ParseOptions`.
 *
 * A stored row is encoded once, and later responses reuse its text. The process caches up to 131,072 rows and 64 MiB.
 * A row is not cached if it is plain JSON already, which is as fast without a cache. Neither is it if it holds bytes, a
 * map, a set, `Redacted` or untyped JSON, or if its schema has a check or a transformation of your own.
 *
 * **Example** (The handler of an endpoint)
 *
 * ```ts
 * group.handle("page", ({ endpoint, query }) => QueryResponse.json(Api, endpoint, Blog, "Page", query))
 * ```
 *
 * @category constructors
 */
export const json = <
  ApiId extends string,
  Groups extends HttpApiGroup.Constraint,
  Self,
  Id extends string,
  D extends Replicated.Definition,
  T extends keyof D["queries"] & string
>(
  api: HttpApi.HttpApi<ApiId, Groups>,
  endpoint: HttpApiEndpoint.Constraint,
  service: Replicated.ServiceClass<Self, Id, D>,
  query: T,
  ...args: QueryJson.Arguments<D["queries"][T]>
): Effect.Effect<
  HttpServerResponse.HttpServerResponse | QueryJson.ReplyOf<D["queries"][T]>,
  Replicated.QueryError<D["queries"][T]>,
  Self
> => {
  let ofApi = responders.get(api)
  if (ofApi === undefined) responders.set(api, ofApi = new WeakMap<HttpApiEndpoint.Constraint, Respond>())
  let respond = ofApi.get(endpoint)
  if (respond === undefined) ofApi.set(endpoint, respond = makeResponder(api, endpoint))
  return QueryJson.run(respond, service, query, ...args)
}

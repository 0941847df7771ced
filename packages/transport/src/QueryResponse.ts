/**
 * HTTP responses with the result of a query, for the handlers of an `HttpApi` or an `HttpRouter`.
 *
 * This module uses `effect/http`, which Effect may change in a minor version. Only applications that import this module
 * are affected.
 */
import * as QueryJson from "effect-raft/integration/QueryJson"
import type * as Replicated from "effect-raft/Replicated"
import * as Effect from "effect/Effect"
import * as HttpServerResponse from "effect/http/HttpServerResponse"

/**
 * Runs a query, and responds with its result as JSON. It takes the arguments of the query's function, and fails as that
 * function does. A result that does not match the query's `success` schema is a defect.
 *
 * A stored row is encoded once, and later responses reuse its text. The process caches up to 131,072 rows and 64 MiB.
 * A row is not cached if it is plain JSON already, which is as fast without a cache. Neither is it if it holds bytes, a
 * map, a set, `Redacted` or untyped JSON, or if its schema has a check or a transformation of your own.
 *
 * **Example** (The handler of an endpoint with the same `success` schema as the query)
 *
 * ```ts
 * group.handle("page", ({ query }) => QueryResponse.json(Blog, "Page", query))
 * ```
 *
 * @category constructors
 */
export const json = <Self, Id extends string, D extends Replicated.Definition, T extends keyof D["queries"] & string>(
  service: Replicated.ServiceClass<Self, Id, D>,
  query: T,
  ...args: QueryJson.Arguments<D["queries"][T]>
): Effect.Effect<HttpServerResponse.HttpServerResponse, Replicated.QueryError<D["queries"][T]>, Self> =>
  Effect.map(
    QueryJson.run(service, query, ...args),
    (text) => HttpServerResponse.text(text, { contentType: "application/json" })
  )

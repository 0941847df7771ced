/** The result of a query as JSON text, for `QueryResponse` in `@effect-raft/transport`. */
import * as Effect from "effect/Effect"
import * as QueryJson from "../internal/hosting/queryJson.ts"
import type { PayloadInput } from "../internal/schema/defaults/payloadInput.ts"
import type { ServiceClass } from "../internal/service/definition/serviceClass.ts"
import type {
  Definition,
  PayloadOf,
  QueryError,
  QueryOptions,
  ReplyOf
} from "../internal/service/definition/serviceDefinition.ts"

/** The arguments of a query's function. A payload without required fields may be omitted. */
export type Arguments<Q extends Definition["queries"][string]> = {} extends PayloadOf<Q>
  ? [payload?: PayloadInput<Q["payload"]>, options?: QueryOptions]
  : [payload: PayloadInput<Q["payload"]>, options?: QueryOptions]

export { type Respond, responder } from "../internal/hosting/queryJson.ts"
export type { ReplyOf }

/** Runs a query. Returns the response to its result, or the result itself if `respond` declines it. */
export const run = <A, Self, Id extends string, D extends Definition, T extends keyof D["queries"] & string>(
  respond: QueryJson.Respond<A>,
  service: ServiceClass<Self, Id, D>,
  query: T,
  ...[payload, options]: Arguments<D["queries"][T]>
): Effect.Effect<A | ReplyOf<D["queries"][T]>, QueryError<D["queries"][T]>, Self> =>
  Effect.flatMap(service, (client) => {
    const outcome = QueryJson.run(respond, service, client, query, payload, options)
    // The cast is safe: the result and the errors come from the client's function for this query.
    return outcome as Effect.Effect<A | ReplyOf<D["queries"][T]>, QueryError<D["queries"][T]>>
  })

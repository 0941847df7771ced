/** The result of a query as JSON text, for `QueryResponse` in `@effect-raft/transport`. */
import * as Effect from "effect/Effect"
import * as QueryJson from "../internal/hosting/queryJson.ts"
import type { PayloadInput } from "../internal/schema/defaults/payloadInput.ts"
import type { ServiceClass } from "../internal/service/definition/serviceClass.ts"
import type {
  Definition,
  PayloadOf,
  QueryError,
  QueryOptions
} from "../internal/service/definition/serviceDefinition.ts"

/** The arguments of a query's function. A payload without required fields may be omitted. */
export type Arguments<Q extends Definition["queries"][string]> = {} extends PayloadOf<Q>
  ? [payload?: PayloadInput<Q["payload"]>, options?: QueryOptions]
  : [payload: PayloadInput<Q["payload"]>, options?: QueryOptions]

/** Runs a query, and encodes its result with the query's `success` schema. */
export const run = <Self, Id extends string, D extends Definition, T extends keyof D["queries"] & string>(
  service: ServiceClass<Self, Id, D>,
  query: T,
  ...[payload, options]: Arguments<D["queries"][T]>
): Effect.Effect<string, QueryError<D["queries"][T]>, Self> =>
  Effect.flatMap(
    service,
    // The cast is safe: the errors come from the client's function for this query.
    (client) =>
      QueryJson.run(service, client, query, payload, options) as Effect.Effect<string, QueryError<D["queries"][T]>>
  )

/** The HTTP API. Every node serves every request. */
import * as Sql from "@effect-raft/sql"
import { Effect, Layer, Schema, Stream } from "effect"
import { Raft } from "effect-raft"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { HttpApi, HttpApiBuilder, HttpApiEndpoint, HttpApiGroup, HttpApiSchema } from "effect/http-api"
import { SqlClient, type SqlError } from "effect/sql"
import * as Accounts from "./Accounts.ts"
import { Stopping } from "./Server.ts"

/** The request did not happen. Retry on any node. */
export class Unavailable extends Schema.TaggedError<Unavailable>()("Unavailable", {}, { httpApiStatus: 503 }) {}

/** The request may have happened. */
export class Unknown extends Schema.TaggedError<Unknown>()("Unknown", {}, { httpApiStatus: 504 }) {}

const id = Schema.NumberFromString.check(Schema.isInt())

export class Api extends HttpApi.make("api").add(
  HttpApiGroup.make("accounts").add(
    HttpApiEndpoint.post("open", "/accounts", {
      payload: Accounts.Account.jsonCreate,
      success: Accounts.Account.json,
      error: [Unavailable, Unknown]
    }),
    HttpApiEndpoint.get("find", "/accounts/:id", {
      params: { id },
      success: Accounts.Account.json,
      error: [Accounts.NoAccount, Unavailable, Unknown]
    }),
    HttpApiEndpoint.get("watch", "/accounts/:id/live", {
      params: { id },
      success: HttpApiSchema.StreamSse({ data: Accounts.Account.json, keepAlive: "15 seconds" }),
      error: [Accounts.NoAccount, Unavailable, Unknown]
    }),
    HttpApiEndpoint.put("transfer", "/transfers/:id", {
      params: { id: Schema.String },
      payload: Accounts.Transfer,
      success: Accounts.Account.json,
      error: [Accounts.NoAccount, Accounts.NotEnough, Unavailable, Unknown]
    })
  )
) {}

const outcomeOf = (error: unknown) => Effect.fail(Sql.mayHaveHappened(error) ? new Unknown() : new Unavailable())

/** Maps transient SQL errors to the outcome that a client can rely on. Other SQL errors are application bugs. */
const toApiError = {
  SqlError: (error: SqlError.SqlError) =>
    error.isRetryable || Sql.mayHaveHappened(error) ? outcomeOf(error) : Effect.die(error),
  SchemaError: (error: Schema.SchemaError) => Effect.die(error)
}

/** Finds the account first, so that a missing account is a 404 and not a failed stream. */
const watch = Effect.fnUntraced(function*(id: number) {
  const sql = yield* SqlClient.SqlClient
  const stopping = yield* Stopping
  yield* Accounts.find(id)
  return Accounts.watch(id).pipe(
    Stream.provideService(SqlClient.SqlClient, sql),
    Stream.interruptWhen(stopping.await),
    Stream.orDie
  )
})

const handlers = HttpApiBuilder.group(Api, "accounts", (group) =>
  group
    .handle("open", ({ payload }) => Effect.catchTags(Accounts.open(payload), toApiError))
    .handle("find", ({ params }) => Effect.catchTags(Accounts.find(params.id), toApiError))
    .handle("watch", ({ params }) => Effect.catchTags(watch(params.id), toApiError))
    .handle(
      "transfer",
      ({ params, payload }) =>
        Effect.catchTags(Accounts.transfer(params.id, payload), { ...toApiError, PersistedQueueError: outcomeOf })
    ))

/** Readiness probe for a load balancer: 200 while this node can serve requests. */
const ready = HttpRouter.add(
  "GET",
  "/ready",
  Effect.map(
    Effect.timeoutOption(Raft.ready, "1 second"),
    ({ _tag }) => HttpServerResponse.empty({ status: _tag === "Some" ? 200 : 503 })
  )
)

export const routes = Layer.merge(HttpApiBuilder.layer(Api).pipe(Layer.provide(handlers)), ready)

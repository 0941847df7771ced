/** Implements the HTTP API, the feed's page and a readiness probe. Every node serves every request. */
import { Array, Effect, Layer, Option, Predicate, Stream } from "effect"
import { Raft, Replicated } from "effect-raft"
import { HttpBody, HttpEffect, HttpRouter, HttpServerResponse } from "effect/http"
import { HttpApiBuilder, HttpApiMiddleware } from "effect/http-api"
import { hash } from "node:crypto"
import { join } from "node:path"
import { keyOf } from "../Model.ts"
import { Auctions } from "../service/Auctions.ts"
import { Api, BadRequest, type KeyHeader, Validation } from "./Api.ts"
import { Stopping } from "./Server.ts"

/** Hashes the decoded request, so that the spacing and the field order of its JSON do not matter. */
const requestOf = (headers: typeof KeyHeader.Type, ...content: ReadonlyArray<unknown>) => ({
  key: headers["idempotency-key"],
  fingerprint: hash("sha256", JSON.stringify(content), "base64url")
})

/** Waits for the next batch only when the consumer has taken the last one, so a slow browser needs no buffer. */
const eventsAfter = (start: number) =>
  Stream.paginate(start, (id) =>
    Replicated.watch(Auctions, "EventsAfter", { id }, { maxAge: "10 seconds" }).pipe(
      Stream.filter(Predicate.isNotNull),
      Stream.take(1),
      Stream.flattenIterable,
      Stream.runCollect,
      Effect.map((events) => [events, Option.map(Array.last(events), (last) => last.id)] as const)
    ))

/** Starts again with the oldest event if the browser's last one is gone, as after a restore from backup. */
const eventsAfterKey = Effect.fn(function*(key = "") {
  const id = Number(/^\d{1,15}(?=-)/.exec(key)?.[0] ?? 0)
  const events = id === 0 ? null : yield* Auctions.use((auctions) => auctions.EventsAfter({ id: id - 1 }))
  return eventsAfter(events !== null && keyOf(events[0]) === key ? id : 0)
})

/** Node sends the headers with the first bytes of the body, so an idle feed starts with a comment. */
const openAtOnce = HttpEffect.appendPreResponseHandler((_, response) => {
  const { body } = response
  if (body._tag !== "Stream") return Effect.succeed(response)
  const stream = Stream.prepend(body.stream, [new TextEncoder().encode(": open\n\n")])
  return Effect.succeed(HttpServerResponse.setBody(response, HttpBody.stream(stream, body.contentType)))
})

const endpoints = HttpApiBuilder.group(
  Api,
  "auctions",
  Effect.fn(function*(group) {
    const auctions = yield* Auctions
    const stopping = yield* Stopping
    return group
      .handle("openAccount", ({ headers, payload: account }) => {
        const request = requestOf(headers, "openAccount", account)
        return Effect.map(auctions.OpenAccount({ request, account }), (id) => ({ id }))
      })
      .handle("createListing", ({ headers, payload: listing }) => {
        const request = requestOf(headers, "createListing", listing)
        return Effect.map(auctions.CreateListing({ request, listing }), (id) => ({ id }))
      })
      .handle("placeBid", ({ headers, params: { id: listing }, payload: bid }) => {
        const request = requestOf(headers, "placeBid", listing, bid)
        return Effect.map(auctions.PlaceBid({ request, listing, bid }), (id) => ({ id }))
      })
      .handle("account", ({ params }) => auctions.Account(params))
      .handle("listing", ({ params }) => auctions.Listing(params))
      .handle("listings", ({ query }) => auctions.Listings(query))
      .handle("bids", ({ params, query }) => auctions.Bids({ ...query, listing: params.id }))
      .handle("totals", () => auctions.Totals())
      .handle("feed", ({ headers }) =>
        Stream.unwrap(eventsAfterKey(headers["last-event-id"])).pipe(
          Stream.map((data) => ({ id: keyOf(data), event: "message" as const, data })),
          Stream.provideService(Auctions, auctions),
          // If this node stops or loses its cluster, the response ends, and the browser reconnects.
          Stream.catch(() => Stream.empty),
          Stream.interruptWhen(stopping.await),
          (feed) => Effect.as(openAtOnce, feed)
        ))
  })
)

const validation = HttpApiMiddleware.layerSchemaErrorTransform(Validation, (error) => {
  const isInResponse = error.kind === "Body" || error.kind === "ResponseHeaders"
  return Effect.fail(isInResponse ? error : new BadRequest({ message: error.cause.message }))
})

export const handlers = Layer.provideMerge(endpoints, validation)

const readiness = Effect.map(
  Effect.timeoutOption(Raft.ready, "1 second"),
  (ready) => HttpServerResponse.empty({ status: Option.isSome(ready) ? 200 : 503 })
)

export const layer = Layer.mergeAll(
  HttpApiBuilder.layer(Api).pipe(Layer.provide(handlers)),
  HttpRouter.add("GET", "/", HttpServerResponse.file(join(import.meta.dirname, "feed.html"))),
  HttpRouter.add("GET", "/ready", readiness)
)

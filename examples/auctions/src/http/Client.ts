/** A client that fails over between nodes. It can repeat any request, because every POST has an idempotency key. */
import { Effect, Schedule } from "effect"
import { HttpClient, HttpClientRequest } from "effect/http"
import { HttpApiClient } from "effect/http-api"
import { Api } from "./Api.ts"

/** Call this once for each action of a user, and not once for each attempt. */
export const newKey = () => ({ "idempotency-key": crypto.randomUUID() })

export const make = Effect.fn(function*(urls: readonly [string, ...Array<string>]) {
  let attempts = 0
  const nextUrl = () => urls[attempts++ % urls.length] ?? urls[0]
  const httpClient = (yield* HttpClient.HttpClient).pipe(
    HttpClient.mapRequest((request) => HttpClientRequest.prependUrl(request, nextUrl())),
    HttpClient.transformResponse(Effect.timeout("10 seconds")),
    HttpClient.retryTransient({ schedule: Schedule.spaced("200 millis"), times: 600 })
  )
  return yield* HttpApiClient.makeWith(Api, { httpClient })
})

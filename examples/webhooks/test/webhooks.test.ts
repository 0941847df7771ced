/** Runs the example in memory, with a mock of the subscribers. */
import { RaftNode } from "@effect-raft/node"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, References } from "effect"
import { HttpClient, HttpClientResponse } from "effect/http"
import { TestClock } from "effect/testing"
import * as Sender from "../src/Sender.ts"
import { Webhooks } from "../src/Webhooks.ts"

const [healthy, failing] = ["http://healthy.test", "http://failing.test"]

it.effect("a failing subscriber delays only its own events, which end when it unsubscribes", () => {
  const requests: Array<{ url: string; key: string | undefined; body: string }> = []
  const subscribers = HttpClient.make((request) => {
    const { body, headers, url } = request
    const text = body._tag === "Uint8Array" ? new TextDecoder().decode(body.body) : ""
    requests.push({ url, key: headers["idempotency-key"], body: text })
    return Effect.succeed(
      HttpClientResponse.fromWeb(request, new Response(null, { status: url === failing ? 503 : 204 }))
    )
  })
  const bodiesAt = (url: string) => requests.filter((each) => each.url === url).map(({ body }) => body)
  const app = Sender.layer.pipe(
    Layer.provideMerge(RaftNode.layerMemory([Webhooks.layer])),
    Layer.provide(Layer.succeed(HttpClient.HttpClient, subscribers))
  )

  return Effect.gen(function*() {
    const webhooks = yield* Webhooks
    for (const url of [failing, healthy, healthy]) yield* webhooks.Subscribe({ url })
    for (const body of ["first", "second"]) yield* webhooks.Publish({ body })
    yield* TestClock.adjust("10 seconds")
    assert.deepStrictEqual(yield* webhooks.Totals(), { pending: 2, dead: 0, delivered: 2 })
    assert.deepStrictEqual(bodiesAt(healthy), ["first", "second"])
    assert.isAbove(bodiesAt(failing).length, 1)
    assert.notInclude(bodiesAt(failing), "second")
    assert.strictEqual(new Set(requests.map(({ key }) => key)).size, 3)

    yield* webhooks.Unsubscribe({ url: failing })
    const attempts = requests.length
    yield* TestClock.adjust("2 minutes")
    assert.deepStrictEqual(yield* webhooks.Totals(), { pending: 0, dead: 0, delivered: 2 })
    assert.lengthOf(requests, attempts)
  }).pipe(Effect.provide(app), Effect.provideService(References.MinimumLogLevel, "Error"))
})

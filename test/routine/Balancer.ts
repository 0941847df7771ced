/** A load balancer that probes readiness, and sends each request to one ready member, once. */
import { Duration, Effect, Fiber, Random, Schedule } from "effect"
import { Agent, request } from "node:http"
import { text } from "node:stream/consumers"
import { eventually } from "../fixtures/eventually.ts"
import type { Route } from "./App.ts"

export interface Response {
  readonly member: string
  readonly isOk: boolean
  /** The result as JSON, or the cause of the failure. */
  readonly body: string
}

/** A wait takes longer with more data, so only the limit of the whole operation bounds it. */
export const unlimited = { within: Duration.infinity }

const post = (member: string, agent: Agent, path: string) =>
  Effect.callback<Response>((resume, signal) => {
    const end = (isOk: boolean, body: unknown) => resume(Effect.succeed({ member, isOk, body: String(body) }))
    request({ agent, path, signal, method: "POST" }, (response) => {
      text(response).then((body) => end(response.statusCode === 200, body), (error) => end(false, error))
    }).on("error", (error) => end(false, error)).end()
  }).pipe(Effect.timeoutOrElse({
    duration: "2 minutes",
    orElse: () => Effect.succeed<Response>({ member, isOk: false, body: "no response in 2 minutes" })
  }))

export const make = () => {
  const ready = new Set<(route: Route, key: string) => Effect.Effect<Response>>()

  /** Adds a member, which receives requests while its latest probe has succeeded. */
  const register = Effect.fnUntraced(function*(member: string, port: number) {
    const agent = new Agent({ host: "127.0.0.1", port, keepAlive: true, timeout: 10_000 })
    let inFlight = 0
    const send = (route: Route, key = "-") =>
      Effect.acquireUseRelease(
        Effect.sync(() => inFlight++),
        () => post(member, agent, `/${route}/${key}`),
        () => Effect.sync(() => inFlight--)
      )
    const probes = yield* send("ready").pipe(
      Effect.map(({ isOk }) => isOk ? ready.add(send) : ready.delete(send)),
      Effect.repeat(Schedule.spaced(250)),
      Effect.forkScoped
    )
    /** Removes the member, and waits for its responses. */
    const drain = Effect.gen(function*() {
      yield* Fiber.interrupt(probes)
      ready.delete(send)
      yield* eventually(`${member} has no request in flight`, () => inFlight === 0, unlimited)
      agent.destroy()
    })
    return { send, drain, ready: Effect.asVoid(eventually(`${member} is ready`, () => ready.has(send), unlimited)) }
  })

  const send = (route: Route, key: string): Effect.Effect<Response> =>
    Effect.flatMap(Random.next, (draw) =>
      [...ready][Math.floor(draw * ready.size)]?.(route, key) ??
        Effect.succeed({ member: "balancer", isOk: false, body: "no member is ready" }))

  return { register, send }
}

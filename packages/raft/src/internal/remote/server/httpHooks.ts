/**
 * Does what the route of a program cannot do, or easily forgets, for a request over HTTP.
 *
 * An HTTP server closes before the node behind it, and first waits for its open requests. Nothing tells a route of it.
 * And a browser keeps an answer from the page of another member unless a header allows it. The core imports only stable
 * modules of Effect, and those for HTTP are not. So this module finds the request among the services of the fiber, and
 * looks for what Node's server has. With another server it finds nothing, and then the node answers open requests only
 * when it stops itself.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"

/** The service that Effect's HTTP servers provide to their routes. */
const HttpServerRequest = Context.Service<unknown>("effect/http/HttpServerRequest")

const fieldOf = (value: unknown, ...path: ReadonlyArray<string>): unknown =>
  path.reduce<unknown>(
    (from, name) => typeof from === "object" && from !== null ? Reflect.get(from, name) : undefined,
    value
  )

const hostOf = (url: string): string | undefined => /^https?:\/\/(\[[^\]]*\]|[^/:]*)/i.exec(url)?.[1]?.toLowerCase()

/** Sets a header, unless the response has begun, as that of a route that streams. */
const putHeader = (response: unknown, name: string, value: string): void => {
  const setHeader = fieldOf(response, "setHeader")
  if (typeof setHeader === "function" && fieldOf(response, "headersSent") !== true) {
    setHeader.call(response, name, value)
  }
}

/**
 * The server lets a page read the response if the page comes from the host that it asks, by whatever port. If the route
 * sets the header itself, that value replaces this one.
 */
const allowPage = (response: unknown): void => {
  const origin = fieldOf(response, "req", "headers", "origin")
  const host = fieldOf(response, "req", "headers", "host")
  if (typeof origin !== "string") return
  const page = hostOf(origin)
  if (page !== undefined && page === hostOf(`http://${String(host)}`)) {
    putHeader(response, "access-control-allow-origin", origin)
  }
}

/**
 * Answers a request, and tells the work whether the server of this request is closing. If so, closes the connection
 * after the response: the client would send its next request on it, and the server would wait for that one, too.
 */
export const during = <A>(work: (isClosing: () => boolean) => Effect.Effect<A>): Effect.Effect<A> =>
  Effect.contextWith((context: Context.Context<never>) => {
    const response = fieldOf(Option.getOrUndefined(Context.getOption(context, HttpServerRequest)), "response")
    const server = fieldOf(response, "req", "socket", "server")
    allowPage(response)
    const isClosing = () => fieldOf(server, "listening") === false
    return Effect.tap(work(isClosing), () =>
      Effect.sync(() => {
        // HTTP/2 has no such header, and its server closes its connections by itself.
        const isOne = fieldOf(response, "req", "httpVersionMajor") === 1
        if (isOne && isClosing()) putHeader(response, "connection", "close")
      }))
  })

/**
 * Adds graceful shutdown and CORS to custom HTTP routes, where both are hard to implement or easy to forget.
 *
 * At shutdown, an HTTP server waits for open requests without notifying its routes, so a long poll would delay the
 * shutdown. A web page that fails over to another member needs a CORS header to read the response. Both hooks need the
 * underlying request, but the core may not import Effect's unstable HTTP modules. This module therefore takes the
 * request from the fiber's context, and looks for the fields of Node's server. With any other server the hooks do
 * nothing, and open requests complete only when the node stops.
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

/** Sets a header, unless the headers were already sent, as by a streaming route. */
const putHeader = (response: unknown, name: string, value: string): void => {
  const setHeader = fieldOf(response, "setHeader")
  if (typeof setHeader === "function" && fieldOf(response, "headersSent") !== true) {
    setHeader.call(response, name, value)
  }
}

/**
 * Allows a page to read the response if the page's origin has the same host as the request, on any port. A header set
 * by the route overrides this one.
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
 * Runs `work`, which can call `isClosing` to detect a server shutdown. During a shutdown, the response closes the
 * connection. If the connection stayed open, the client would send another request on it, and the server would wait for
 * that request too.
 */
export const during = <A>(work: (isClosing: () => boolean) => Effect.Effect<A>): Effect.Effect<A> =>
  Effect.contextWith((context: Context.Context<never>) => {
    const response = fieldOf(Option.getOrUndefined(Context.getOption(context, HttpServerRequest)), "response")
    const server = fieldOf(response, "req", "socket", "server")
    allowPage(response)
    const isClosing = () => fieldOf(server, "listening") === false
    return Effect.tap(work(isClosing), () =>
      Effect.sync(() => {
        // Skip HTTP/2, which has no `connection` header. An HTTP/2 server closes its connections itself.
        const isHttp1 = fieldOf(response, "req", "httpVersionMajor") === 1
        if (isHttp1 && isClosing()) putHeader(response, "connection", "close")
      }))
  })

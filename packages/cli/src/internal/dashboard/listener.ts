/** The HTTP server of the dashboard. */
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import * as Realms from "effect-raft/shared/Realms"
import * as Effect from "effect/Effect"
import * as HttpRouter from "effect/http/HttpRouter"
import * as HttpServerRequest from "effect/http/HttpServerRequest"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as Layer from "effect/Layer"
import * as Predicate from "effect/Predicate"
import { createHash, randomUUID, timingSafeEqual } from "node:crypto"
import { createServer } from "node:http"
import { Failure } from "../terminal/failure.ts"
import * as Page from "./page.ts"
import { css } from "./style.ts"

const style = createHash("sha256").update(css).digest("base64")

const headers = {
  // The page shows operator-supplied names. If one contains markup, this policy blocks scripts and external resources.
  "content-security-policy": `default-src 'none'; style-src 'sha256-${style}'; frame-ancestors 'none'; base-uri 'none'`,
  "cache-control": "no-store",
  "referrer-policy": "no-referrer",
  "x-content-type-options": "nosniff",
  refresh: String(Page.interval)
}

const digestOf = (text: string) => createHash("sha256").update(text).digest()

/** The token keeps out the machine's other users, and web pages that reach the port through DNS rebinding. */
const route = (token: string, read: () => string) =>
  HttpRouter.add(
    "GET",
    "/",
    Effect.map(
      HttpServerRequest.ParsedSearchParams,
      (query) =>
        timingSafeEqual(digestOf(String(query["token"])), digestOf(token))
          ? HttpServerResponse.text(read(), { contentType: "text/html; charset=utf-8", headers })
          : HttpServerResponse.text("Open the whole URL that `effect-raft dashboard` has printed.", { status: 403 })
    )
  )

const describeListenError = (port: number, cause: unknown): string =>
  Predicate.hasProperty(cause, "code") && cause.code === "EADDRINUSE"
    ? `127.0.0.1:${port} is in use. Choose another --port`
    : `Cannot listen on 127.0.0.1:${port}: ${Realms.messageOf(cause)}`

/** Serves the HTML that `read` returns on the loopback interface, until the scope closes. Returns its secret URL. */
export const listen = (port: number, read: () => string) => {
  const token = randomUUID()
  return HttpRouter.serve(route(token, read), { disableLogger: true, disableListenLog: true }).pipe(
    Layer.provide(NodeHttpServer.layer(createServer, { host: "127.0.0.1", port, gracefulShutdownTimeout: 0 })),
    Layer.build,
    Effect.as(`http://127.0.0.1:${port}/?token=${token}`),
    Effect.mapError(({ cause }) => new Failure({ code: 2, sentence: describeListenError(port, cause) }))
  )
}

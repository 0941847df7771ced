/** `effect-raft dashboard`: serves a read-only cluster dashboard on the loopback interface. */
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as HttpRouter from "effect/http/HttpRouter"
import * as HttpServerRequest from "effect/http/HttpServerRequest"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as Layer from "effect/Layer"
import * as Predicate from "effect/Predicate"
import * as Schedule from "effect/Schedule"
import { createHash } from "node:crypto"
import { createServer } from "node:http"
import * as Connect from "../connection/connect.ts"
import * as History from "../diagnostics/history.ts"
import * as Status from "../diagnostics/status.ts"
import * as StatusReport from "../diagnostics/statusReport.ts"
import { Failure } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"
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

const hosts = ["127.0.0.1", "localhost"]

/** Whether the Host header is a loopback name. Guards against DNS rebinding. */
const isLoopback = (host: string | undefined): boolean => hosts.includes((host ?? "").replace(/:\d+$/, ""))

/** Serves the HTML that `read` returns. */
export const route = (read: () => string) =>
  HttpRouter.add(
    "GET",
    "/",
    Effect.map(HttpServerRequest.HttpServerRequest, (request) =>
      isLoopback(request.headers["host"])
        ? HttpServerResponse.text(read(), { contentType: "text/html; charset=utf-8", headers })
        : HttpServerResponse.empty({ status: 403 }))
  )

/** Returns an effect that polls the cluster, records a commit index sample and renders the dashboard. */
export const watch = (cluster: Connect.Cluster) => {
  let commits: Page.Content["commits"] = []
  return Effect.gen(function*() {
    const report = yield* Status.reportOf(cluster)
    const history = yield* History.collect(cluster, StatusReport.reachableIds(report))
    const now = yield* Clock.currentTimeMillis
    const isLater = report.commit !== null && report.commit >= (commits.at(-1)?.commit ?? 0)
    commits = [
      ...commits.filter(({ at }) => at > now - Page.timeSpan),
      ...isLater ? [{ at: now, commit: report.commit }] : []
    ]
    return Page.render({ report, history, commits, now })
  })
}

const describeListenError = (port: number, cause: unknown): string =>
  Predicate.hasProperty(cause, "code") && cause.code === "EADDRINUSE"
    ? `127.0.0.1:${port} is in use. Choose another --port`
    : `Cannot listen on 127.0.0.1:${port}: ${cause instanceof Error ? cause.message : String(cause)}`

const serve = Effect.fnUntraced(function*(cluster: Connect.Cluster, port: number) {
  const refresh = watch(cluster)
  let page = yield* refresh
  const refreshLoop = Effect.repeat(
    Effect.map(refresh, (next) => void (page = next)),
    Schedule.spaced(`${Page.interval} seconds`)
  )
  const server = HttpRouter.serve(route(() => page), { disableLogger: true, disableListenLog: true }).pipe(
    Layer.provide(NodeHttpServer.layer(createServer, { host: "127.0.0.1", port, gracefulShutdownTimeout: 0 })),
    Layer.build,
    Effect.mapError(({ cause }) => new Failure({ code: 2, sentence: describeListenError(port, cause) }))
  )
  yield* server
  yield* Output.say(`Serving the dashboard at http://127.0.0.1:${port} (Ctrl-C to stop)`)
  return yield* refreshLoop
})

const named = <Name extends string>(name: Name) =>
  Command.make(
    name,
    {
      port: Flag.Int("port").pipe(
        Flag.withDescription("Local port to listen on (default: 7180)"),
        Flag.filter((port) => port >= 0 && port <= 65_535, () => "a port from 0 to 65535"),
        Flag.withDefault(7180)
      ),
      ...Connect.flags
    },
    Connect.handler((cluster, { port }) => Effect.scoped(serve(cluster, port)))
  ).pipe(
    Command.withShortDescription("Serve a cluster dashboard on localhost"),
    Command.withDescription(
      "Serves a read-only dashboard with the cluster's health, members, alarms and a three-hour timeline. Listens on "
        + "127.0.0.1 only. Exit code 2: invalid usage, or the port is unavailable."
    ),
    Command.withExamples([{
      command: "effect-raft dashboard --settings kv.env",
      description: "Serve the dashboard until Ctrl-C"
    }])
  )

export const command = named("dashboard")

export const deprecated = Command.unlisted(named("page"))

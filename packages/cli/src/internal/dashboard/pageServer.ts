/**
 * `effect-raft page`: shows a cluster on a page of this machine. The page only shows, and other machines cannot reach
 * it.
 */
import * as NodeHttpServer from "@effect/platform-node/NodeHttpServer"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as HttpRouter from "effect/http/HttpRouter"
import * as HttpServerRequest from "effect/http/HttpServerRequest"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as Layer from "effect/Layer"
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
  // The page shows names that operators have chosen. If one has markup, the browser runs no script and loads nothing.
  "content-security-policy": `default-src 'none'; style-src 'sha256-${style}'; frame-ancestors 'none'; base-uri 'none'`,
  "cache-control": "no-store",
  "referrer-policy": "no-referrer",
  "x-content-type-options": "nosniff",
  refresh: String(Page.interval)
}

const hosts = ["127.0.0.1", "localhost"]

/** Whether a browser has asked for this machine by its own name. A page of a stranger can let its name lead here. */
const isOwn = (host: string | undefined): boolean => hosts.includes((host ?? "").replace(/:\d+$/, ""))

/** Answers with the page that `read` returns. */
export const route = (read: () => string) =>
  HttpRouter.add(
    "GET",
    "/",
    Effect.map(HttpServerRequest.HttpServerRequest, (request) =>
      isOwn(request.headers["host"])
        ? HttpServerResponse.text(read(), { contentType: "text/html; charset=utf-8", headers })
        : HttpServerResponse.empty({ status: 403 }))
  )

/** Looks at the cluster, and remembers how many entries were committed when. */
export const watch = (cluster: Connect.Cluster) => {
  let commits: Page.Content["commits"] = []
  return Effect.gen(function*() {
    const report = yield* Status.reportOf(cluster)
    const past = yield* History.ask(cluster, StatusReport.answering(report))
    const now = yield* Clock.currentTimeMillis
    const isLater = report.commit !== null && report.commit >= (commits.at(-1)?.commit ?? 0)
    commits = [
      ...commits.filter(({ at }) => at > now - Page.length),
      ...isLater ? [{ at: now, commit: report.commit }] : []
    ]
    return Page.render({ report, past, commits, now })
  })
}

const serve = Effect.fnUntraced(function*(cluster: Connect.Cluster, port: number) {
  const look = watch(cluster)
  let page = yield* look
  const looking = Effect.repeat(
    Effect.map(look, (next) => void (page = next)),
    Schedule.spaced(`${Page.interval} seconds`)
  )
  const server = HttpRouter.serve(route(() => page), { disableLogger: true, disableListenLog: true }).pipe(
    Layer.provide(NodeHttpServer.layer(createServer, { host: "127.0.0.1", port, gracefulShutdownTimeout: 0 })),
    Layer.build,
    Effect.mapError(() => new Failure({ code: 2, sentence: `127.0.0.1:${port} is in use. Give another --port` }))
  )
  yield* server
  yield* Output.say(`http://127.0.0.1:${port} shows the cluster, until Ctrl-C`)
  return yield* looking
})

export const command = Command.make(
  "page",
  {
    port: Flag.Int("port").pipe(
      Flag.withDescription("The port on this machine. The default is 7180"),
      Flag.withDefault(7180)
    ),
    ...Connect.flags
  },
  ({ port, ...access }) => Connect.using(access, (cluster) => Effect.scoped(serve(cluster, port)))
).pipe(
  Command.withShortDescription("Show the cluster on a page of this machine"),
  Command.withDescription(
    "The page says what is worst, and shows the members, the last three hours and the alarms. It changes nothing, and other "
      + "machines cannot reach it. Exit code 2: the request makes no sense, or the port is in use."
  ),
  Command.withExamples([{ command: "effect-raft page --settings kv.env", description: "Until Ctrl-C" }])
)

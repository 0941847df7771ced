/**
 * The HTTP request dispatcher: parses the route and calls its handler. `Reply.ofError` maps all Raft errors to
 * responses.
 */
import * as MetricsRoute from "@effect-raft/transport/MetricsRoute"
import { type Cause, Effect, Result } from "effect"
import type * as Raft from "effect-raft/Raft"
import type * as Replicated from "effect-raft/Replicated"
import { Admin, type Failure as AdminFailure } from "./Admin.ts"
import { BodyReader, type Exchange } from "./BodyReader.ts"
import * as Events from "./Events.ts"
import { Keys } from "./Keys.ts"
import type * as Kv from "./Kv.ts"
import * as Live from "./Live.ts"
import * as Page from "./Page.ts"
import type { Peers } from "./Peers.ts"
import * as Preview from "./Preview.ts"
import type { Recorder } from "./Recorder.ts"
import * as Reply from "./Reply.ts"
import * as Route from "./Route.ts"
import * as Status from "./Status.ts"
import { Watchers } from "./Watchers.ts"
import type { WriteLatency } from "./WriteLatency.ts"

/** The memory limit for partially received bodies, across all requests. */
const maxBufferedBodyBytes = 128 * 1024 * 1024

/** The node components that the handlers use. */
export interface Components {
  readonly kv: Kv.Kv["Service"]
  readonly raft: Raft.Raft["Service"]
  readonly peers: Peers
  /** The recent history that the dashboard shows. */
  readonly recorder: Recorder
  readonly writeLatency: WriteLatency
  /** Rejects browser requests from origins that are not allowed. */
  readonly guard: (request: Exchange["request"]) => Reply.Reply | undefined
}

type Failure = Replicated.RequestError | AdminFailure

type Handler = (route: Route.Route, exchange: Exchange) => Effect.Effect<Reply.Reply, Failure>

const handler = ({ kv, peers, raft, recorder, writeLatency }: Components): Handler => {
  const bodyReader = new BodyReader(maxBufferedBodyBytes)
  const watchers = new Watchers()
  const admin = new Admin(raft, bodyReader)
  const keys = new Keys({ kv, peers, watchers }, bodyReader)

  return (route, exchange) => {
    switch (route._tag) {
      case "Get":
      case "List":
        return keys.handle(route, exchange)
      case "Put":
      case "Delete":
      case "Cas":
        return writeLatency.measure(keys.handle(route, exchange))
      case "Status":
        return Effect.map(raft.status, (status) => Reply.ok(Status.print(status), Reply.anyOrigin))
      case "Health":
        return Effect.map(raft.status, Status.health)
      case "Metrics":
        return Effect.map(MetricsRoute.text, Reply.metrics)
      case "Events":
        return Events.watch(raft, peers, watchers)
      case "Page":
        return Page.respond(route.file)
      case "Live":
        return Live.watch(recorder, peers, watchers)
      case "Preview":
        return Preview.respond(kv, raft, route)
      case "Explain":
        return Effect.map(raft.explain(route.index), Reply.json)
      case "Snapshot":
        // After a linearizable read, this node has applied every write that any node has acknowledged.
        return Effect.andThen(kv.Get({ key: "" }), Effect.map(raft.snapshot, (index) => Reply.json({ index })))
      case "AddMember":
      case "Move":
      case "Promote":
      case "Remove":
      case "Transfer":
      case "AbortTransfer":
        return admin.handle(route, exchange)
    }
  }
}

/** Creates the request handler, which never fails. */
export const make = (components: Components): (exchange: Exchange) => Effect.Effect<Reply.Reply> => {
  const handle = handler(components)
  const toResponse = (failure: Failure) =>
    Effect.map(
      components.peers.all,
      (addresses) => Reply.ofError(failure, (id) => addresses.find((address) => address.id === id))
    )
  const onDefect = (cause: Cause.Cause<never>) =>
    Effect.as(Effect.logError("a request failed because of a bug", cause), Reply.defect)
  return (exchange) => {
    const rejection = components.guard(exchange.request)
    if (rejection !== undefined) return Effect.succeed(rejection)
    const route = Route.parse(exchange.request.method ?? "", exchange.request.url ?? "")
    return Result.isFailure(route)
      ? Effect.succeed(route.failure)
      : handle(route.success, exchange).pipe(Effect.catch(toResponse), Effect.catchCause(onDefect))
  }
}

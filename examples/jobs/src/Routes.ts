/** The HTTP routes of a node. Every node serves every request. */
import { ByteSize, Effect, Schema } from "effect"
import { Raft, type Replicated } from "effect-raft"
import { HttpRouter, HttpServerRequest, HttpServerResponse } from "effect/http"
import { Buffer, isUtf8 } from "node:buffer"
import { type Full, Jobs, Order } from "./Jobs.ts"

const json = HttpServerResponse.jsonUnsafe

/** The request body; undefined if it is not valid UTF-8, because decoding would corrupt it. */
const body = Effect.flatMap(HttpServerRequest.HttpServerRequest, (request) => request.arrayBuffer).pipe(
  Effect.map((bytes) => isUtf8(bytes) ? Buffer.from(bytes).toString() : undefined),
  Effect.provideService(HttpServerRequest.MaxBodySize, ByteSize.mebibytes(1))
)

/**
 * 503 means that the request did not happen, and 504 that it may have. A retry is safe, because the queue deduplicates
 * a job's ID until ten minutes after the job finishes.
 */
const statusOf = { Busy: 503, Fatal: 500, Full: 503, NotLeader: 503, Unknown: 504 }

const errorResponse = ({ _tag }: Full | Replicated.RequestError) => json({ _tag }, { status: statusOf[_tag] })

const enqueue = Effect.gen(function*() {
  const jobs = yield* Jobs
  const { id } = yield* HttpRouter.params
  const work = yield* body
  if (work === undefined) return json({ _tag: "BadRequest", detail: "the body is not UTF-8" }, { status: 400 })
  const order = yield* Schema.decodeUnknownEffect(Order)({ id, work })
  return yield* Effect.match(jobs.Enqueue(order), {
    onFailure: errorResponse,
    onSuccess: (isNew) => json({ isNew }, { status: isNew ? 201 : 200 })
  })
})

const find = Effect.gen(function*() {
  const jobs = yield* Jobs
  const { id = "" } = yield* HttpRouter.params
  return yield* Effect.match(jobs.Find({ id }), {
    onFailure: errorResponse,
    onSuccess: (job) => job === null ? json({ _tag: "NotFound" }, { status: 404 }) : json(job)
  })
})

/** Readiness probe for a load balancer: 200 while this node can serve requests. */
const ready = Effect.map(
  Effect.timeoutOption(Raft.ready, "1 second"),
  ({ _tag }) => HttpServerResponse.empty({ status: _tag === "Some" ? 200 : 503 })
)

export const routes = HttpRouter.addAll([
  HttpRouter.route("GET", "/ready", ready),
  HttpRouter.route("PUT", "/jobs/:id", enqueue),
  HttpRouter.route("GET", "/jobs/:id", find)
])

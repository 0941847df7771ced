/** The functions of a service for a client outside of the cluster. */
import * as Effect from "effect/Effect"
import * as CallSpans from "../../observability/tracing/callSpans.ts"
import type { Described } from "../../service/registry.ts"
import * as ClientStreams from "../../service/watch/clientStreams.ts"
import type { Watched } from "../../service/watch/watchStream.ts"
import type { RunQueries } from "../protocol/clientMessages.ts"
import * as Operations from "../protocol/payloadCodecs.ts"
import * as CommandQueue from "./commandQueue.ts"
import * as Failover from "./failover.ts"
import * as LongPoll from "./longPoll.ts"
import * as QueryQueue from "./queryQueue.ts"
import * as ReplyDecoder from "./replyDecoder.ts"
import { RetryPolicy } from "./retryPolicy.ts"
import * as Streams from "./streams.ts"

type Options = Pick<RunQueries, "consistency" | "maxAge">
type Operate = (payload?: unknown, options?: Options) => Effect.Effect<unknown, unknown>

/** How often the client asks for the members of the cluster, in milliseconds. */
const interval = 60_000

/** How long an attempt to learn of them may take, with the pause after it, in milliseconds. */
const patience = 120_000

/** Keeps the list of members up to date, also while nobody asks for anything. */
const learning = Effect.fnUntraced(function*(exchange: Failover.Failover) {
  const attempts = new RetryPolicy()
  while (true) {
    const told = yield* exchange.ask({ who: "members" }, patience, { attempts })
    // After other failures there was a pause.
    if (Failover.isFailure(told) && told.isFinal !== true) continue
    // Meanwhile another member forwards the commands, so nobody waits for this answer.
    if (exchange.misses()) yield* exchange.ask({ who: "members" }, patience, { isProbe: true })
    yield* Effect.sleep(interval)
  }
})

/**
 * Makes one client for several services. They share their session, so their commands count in the order of the calls.
 */
export const make = Effect.fnUntraced(function*(endpoints: Failover.Endpoints, requestTimeout: number) {
  const exchange = Failover.make(endpoints)
  const command = yield* CommandQueue.make({ exchange, requestTimeout })
  const poll = yield* LongPoll.make(exchange)
  const query = yield* QueryQueue.make({ exchange, requestTimeout })
  if (endpoints.learn !== undefined) yield* Effect.forkScoped(learning(exchange))

  return (described: Described): Readonly<Record<string, Operate>> => {
    const { commands, queries } = Operations.of(described)
    const client: Record<string, Operate> = {}
    const callOf = CallSpans.ofService(described.id, "client", {})
    for (const [tag, operation] of commands) {
      const call = callOf(tag)
      const read = ReplyDecoder.decoder(operation)
      client[tag] = (payload = {}) =>
        CallSpans.callback(
          call,
          (resume) => command([described.id, tag, operation.payload.encode(payload)], resume, read)
        )
    }
    const requestOf = ({ options: { consistency, maxAge } = {}, payload = {}, tag }: Watched) => ({
      see: [described.id, tag, queries.get(tag)?.payload.encode(payload)] as const,
      ...(consistency !== undefined && { consistency }),
      ...(maxAge !== undefined && Number.isFinite(maxAge) && { maxAge: Math.floor(maxAge) })
    })
    for (const [tag, operation] of queries) {
      const call = callOf(tag)
      const read = ReplyDecoder.decoder(operation)
      client[tag] = (payload, options) =>
        CallSpans.callback(call, (resume) => {
          const { see, ...rest } = requestOf({ tag, payload, options })
          return query(see, rest, resume, read)
        })
    }
    const streams: Streams.Options = {
      poll,
      exchange,
      requestTimeout,
      requestOf,
      operationOf: (tag) => queries.get(tag),
      service: described.id,
      readChange: (change) => ReplyDecoder.changeOf(commands, change)
    }
    return ClientStreams.attach(client, {
      watch: (watched) => Streams.answers(streams, watched),
      changes: (after) => Streams.changes(streams, after)
    })
  }
})

/** Builds the typed client of a service for use from outside the cluster. */
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import * as Backoff from "../../../shared/Backoff.ts"
import * as Millis from "../../../shared/Millis.ts"
import * as CallSpans from "../../observability/tracing/callSpans.ts"
import * as Attachment from "../../primitives/attachment.ts"
import * as PayloadDefaults from "../../schema/defaults/payloadDefaults.ts"
import { clients, type Described } from "../../service/definition/registry.ts"
import * as ClientStreams from "../../service/watch/clientStreams.ts"
import type { Watched } from "../../service/watch/watchStream.ts"
import * as Operations from "../protocol/payloadCodecs.ts"
import * as CommandQueue from "./commandQueue.ts"
import * as Failover from "./failover.ts"
import * as LongPoll from "./http/longPoll.ts"
import * as QueryQueue from "./queryQueue.ts"
import * as ReplyDecoder from "./replyDecoder.ts"
import { RetryPolicy } from "./retryPolicy.ts"
import * as Streams from "./streams.ts"

type Options = Watched["options"]
type Operate = (payload?: unknown, options?: Options) => Effect.Effect<unknown, unknown>

type Connect = (failover: Failover.Failover, requestTimeout: number) => Effect.Effect<unknown, never, Scope>

/**
 * The constructor of a part's client. `Part.remote` attaches it to the service key, so an application without parts
 * never loads the code for them.
 */
export const parts = Attachment.make<Connect>("RemotePart")

/** The codecs of each service. A process with many clients compiles them once. */
const operations = new WeakMap<Described, ReturnType<typeof Operations.of>>()

const operationsOf = (described: Described) => {
  const found = operations.get(described) ?? Operations.of(described)
  operations.set(described, found)
  return found
}

/** The interval between refreshes of the member list, in milliseconds. */
const refreshInterval = 60_000

/** The timeout of one refresh attempt, including its backoff, in milliseconds. */
const refreshTimeout = 120_000

/** Keeps the member list up to date, even while the client is idle. */
const refreshMembers = Effect.fnUntraced(function*(failover: Failover.Failover) {
  const attempts = new RetryPolicy()
  while (true) {
    const result = yield* failover.request({ who: "members" }, refreshTimeout, { attempts })
    // Retry immediately, because `request` has already backed off after a rejection or a non-final failure.
    if (Failover.isFailure(result) ? result.isFinal !== true : result.response.isCrowded === true) continue
    yield* Effect.sleep(refreshInterval)
  }
})

/** The interval between probes, in milliseconds. */
const probeInterval: Backoff.Limits = { first: 1000, longest: 4000 }

/** Probes the leader while it is unreachable. Meanwhile another member forwards the client's commands. */
const probeLeader = Effect.fnUntraced(function*(failover: Failover.Failover) {
  for (let failures = 0;; failures = failover.isLeaderUnreachable() ? failures + 1 : 0) {
    yield* failover.untilLeaderUnreachable
    yield* Effect.sleep(Backoff.after(probeInterval, failures))
    if (failover.isLeaderUnreachable()) yield* failover.request({ who: "members" }, refreshTimeout, { isProbe: true })
  }
})

/** Creates one client for several services. They share a session, so their commands are applied in call order. */
export const make = Effect.fnUntraced(function*(endpoints: Failover.Endpoints, requestTimeout: number) {
  const failover = Failover.make(endpoints)
  const command = yield* CommandQueue.make({ failover, requestTimeout })
  const poll = yield* LongPoll.make(failover)
  const query = yield* QueryQueue.make({ failover, requestTimeout })
  if (endpoints.updateMembers !== undefined) {
    yield* Effect.forkScoped(refreshMembers(failover))
    yield* Effect.forkScoped(probeLeader(failover))
  }

  const ofService = (described: Described): Readonly<Record<string, Operate>> => {
    const { commands, queries } = operationsOf(described)
    const client = clients.attach<Record<string, Operate>>({}, described)
    const callOf = CallSpans.ofService(described.id, "client", {})
    for (const [tag, operation] of commands) {
      const call = callOf(tag)
      const read = ReplyDecoder.decoder(operation)
      const send: Operate = (payload = {}) =>
        CallSpans.callback(
          call,
          (resume) => command([described.id, tag, operation.payload.encode(payload)], resume, read)
        )
      const label = `${described.id}.${tag}`
      const schema = operation.payloadSchema
      client[tag] = PayloadDefaults.forCommand(label, schema, send)
    }
    const requestOf = ({ options = {}, payload = {}, tag }: Watched) => {
      const { consistency } = options
      const maxAge = Millis.ofMaxAge(options.maxAge)
      return {
        see: [described.id, tag, queries.get(tag)?.payload.encode(payload)] as const,
        ...(consistency !== undefined && { consistency }),
        ...(Number.isFinite(maxAge) && { maxAge: Math.floor(maxAge) })
      }
    }
    for (const [tag, operation] of queries) {
      const call = callOf(tag)
      const read = ReplyDecoder.decoder(operation)
      const send: Operate = (payload, options) =>
        CallSpans.callback(call, (resume) => {
          const { see, ...rest } = requestOf({ tag, payload, options })
          return query(see, rest, resume, read)
        })
      client[tag] = PayloadDefaults.forQuery(`${described.id}.${tag}`, operation.payloadSchema, send)
    }
    const streams: Streams.Options = {
      poll,
      query,
      failover,
      requestTimeout,
      requestOf,
      operationOf: (tag) => queries.get(tag),
      service: described.id,
      readChange: (change) => ReplyDecoder.changeOf(commands, change)
    }
    return ClientStreams.attach(client, {
      watch: (watched) => Streams.results(streams, watched),
      changes: (after) => Streams.changes(streams, after)
    })
  }
  return Object.assign(ofService, { ofPart: (connect: Connect) => connect(failover, requestTimeout) })
})

/** Handlers for key requests: each runs a command or query, and maps its result to a response. */
import { Effect, Option, Schema, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import { Buffer } from "node:buffer"
import type { BodyReader, Exchange } from "./BodyReader.ts"
import * as Conditions from "./Conditions.ts"
import * as Json from "./Json.ts"
import * as Kv from "./Kv.ts"
import * as Listing from "./Listing.ts"
import type { Peers } from "./Peers.ts"
import * as Reply from "./Reply.ts"
import type * as Route from "./Route.ts"
import type { Watchers } from "./Watchers.ts"

/** The maximum value size, in UTF-8 bytes. */
export const maxValueBytes = 1024 * 1024

/** The maximum compare-and-swap body size: two values, with up to six bytes of JSON escape per byte. */
export const maxCasBytes = 2 * 6 * maxValueBytes + 1024

const readCas = Json.reader(
  Schema.Struct({ expect: Schema.NullOr(Schema.String), value: Schema.String }),
  `{"expect":string or null,"value":string}`
)

export interface Components {
  readonly kv: Kv.Kv["Service"]
  readonly peers: Peers
  readonly watchers: Watchers
}

type Handled = Effect.Effect<Reply.Reply, Replicated.RequestError | Reply.Rejection>

export class Keys {
  readonly #components: Components
  readonly #bodyReader: BodyReader

  constructor(components: Components, bodyReader: BodyReader) {
    this.#components = components
    this.#bodyReader = bodyReader
  }

  handle(route: Route.OfKeys, exchange: Exchange): Handled {
    const { kv } = this.#components
    const conditions = Conditions.of(exchange.request.headers)
    const list = Conditions.list(conditions)
    switch (route._tag) {
      case "Get":
        return Effect.map(this.#get(route, conditions, exchange), (written) => found(route, conditions, written))
      case "Put":
        // A partial write must not replace the whole value.
        if (exchange.request.headers["content-range"] !== undefined) {
          return Effect.succeed(Reply.badRequest("Content-Range is not supported: write the whole value"))
        }
        return Effect.flatMap(
          this.#bodyReader.read(exchange, maxValueBytes),
          (value) => list.length === 0 ? this.#put(route.key, value) : this.#writeIf(route.key, value, list)
        )
      case "Delete":
        return list.length === 0
          ? Effect.map(kv.Delete({ key: route.key }), (done) => Reply.json(done))
          : this.#writeIf(route.key, null, list)
      case "Cas":
        return list.length === 0
          ? Effect.flatMap(this.#bodyReader.read(exchange, maxCasBytes), (body) => this.#cas(route.key, body))
          : Effect.succeed(Reply.badRequest("If-Match and If-None-Match apply to PUT and DELETE, not to a CAS"))
      case "List":
        return kv.All({}, route.freshness).pipe(
          Effect.map((snapshot) => Reply.ok(Listing.page(snapshot, route)))
        )
    }
  }

  /**
   * Reads a key. With `wait`, the request long-polls until the value's ETag no longer matches `If-None-Match`. If that
   * header is absent, the request waits until the key exists.
   */
  #get({ freshness, key, wait }: Route.Get, { noneMatch }: Conditions.Conditions, exchange: Exchange) {
    const { kv, watchers } = this.#components
    const get = kv.Get({ key }, freshness)
    if (wait === undefined) return get
    const isNew = (written: Kv.Written | null) =>
      noneMatch === undefined ? written !== null : Kv.allows(noneMatch, written)
    const change = Replicated.watch(Kv.Kv, "Get", { key }, freshness).pipe(
      Stream.filter(isNew),
      Stream.runHead,
      Effect.provideService(Kv.Kv, kv)
    )
    const found = Effect.map(Effect.timeoutOption(change, wait), Option.flatten)
    return watchers.wait(exchange, Effect.flatMap(found, Option.match({ onNone: () => get, onSome: Effect.succeed })))
  }

  #put(key: string, value: string): Handled {
    return Effect.map(
      this.#components.kv.Put({ key, value }),
      (done) => Reply.json(done, { ETag: Conditions.tagOf(done.index) })
    )
  }

  /** A conditional write; null deletes the key. Older versions of this application do not support the command. */
  #writeIf(key: string, value: string | null, conditions: ReadonlyArray<Kv.Condition>): Handled {
    const { kv, peers } = this.#components
    return Effect.gen(function*() {
      const old = yield* peers.withoutConditions
      if (old !== undefined) return Reply.notYet(`node ${old} runs a version without conditional writes: upgrade it`)
      const outcome = yield* kv.WriteIf({ key, value, conditions })
      if (outcome._tag === "Refused") return Reply.preconditionFailed(outcome.actual)
      const { index, previous } = outcome
      return value === null
        ? Reply.json({ index, existed: previous !== null })
        : Reply.json({ index, previous }, { ETag: Conditions.tagOf(index) })
    })
  }

  #cas(key: string, body: string): Handled {
    return Effect.flatMap(casOf(body), (given) => Effect.map(this.#components.kv.Cas({ key, ...given }), swap))
  }
}

/**
 * The response to a read. A browser revalidates a cached response with `If-None-Match`, which would make a long poll
 * wait for a different value. Long-poll responses are therefore `no-store`.
 */
const found = (
  { wait }: Route.Get,
  { match, noneMatch }: Conditions.Conditions,
  written: Kv.Written | null
): Reply.Reply => {
  if (written === null) return Reply.keyNotFound
  if (match !== undefined && !Kv.allows(match, written)) return Reply.preconditionFailed(written.index)
  const headers = {
    ETag: Conditions.tagOf(written.index),
    "Cache-Control": wait === undefined ? "no-cache" : "no-store"
  }
  return noneMatch === undefined || Kv.allows(noneMatch, written)
    ? Reply.json(written, headers)
    : Reply.notModified(headers)
}

const swap = (swap: Kv.Swap): Reply.Reply =>
  swap._tag === "Swapped" ? Reply.json({ index: swap.index }) : Reply.casMismatch(swap.actual)

const reject = (reply: Reply.Reply) => Effect.fail(new Reply.Rejection({ reply }))

const casOf = (body: string) =>
  Effect.flatMap(readCas(body), (cas) => {
    // JSON can contain a lone surrogate, which UTF-8 cannot encode.
    if (!cas.value.isWellFormed() || cas.expect?.isWellFormed() === false) {
      return reject(Reply.badRequest("a string is not well-formed Unicode"))
    }
    return Buffer.byteLength(cas.value) > maxValueBytes || Buffer.byteLength(cas.expect ?? "") > maxValueBytes
      ? reject(Reply.tooLarge("a value", maxValueBytes))
      : Effect.succeed(cas)
  })

/** Calls the functions of a node over the network. */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { Unknown, Unreachable } from "../../../RaftError.ts"
import { nowOf } from "../../../shared/Monotonic.ts"
import type { Endpoints } from "../client/failover.ts"
import { RetryPolicy } from "../client/retryPolicy.ts"
import type { Operation } from "../protocol/operatorApi.ts"
import { maxPayloadLength, Request, Response } from "../protocol/operatorMessages.ts"

const encode = Schema.encodeSync(Schema.fromJsonString(Request))
const decode = Schema.decodeUnknownOption(Schema.fromJsonString(Response))

/** How long a node may work before it says so, in milliseconds. */
const wait = 1000

export interface Options {
  readonly endpoints: Pick<Endpoints, "ask">
  /** How long a node may be silent, in milliseconds. */
  readonly patience: number
}

export class Remote {
  /** The id of the node, or its address. */
  readonly #name: string
  readonly #endpoints: Options["endpoints"]
  readonly #patience: number

  constructor(name: string, { endpoints, patience }: Options) {
    this.#name = name
    this.#endpoints = endpoints
    this.#patience = patience
  }

  /** Asks for something that changes nothing. The node may get the request twice. */
  ask<P, A, E>(operation: Operation<P, A, E>, payload: P): Effect.Effect<A, E | Unreachable> {
    return this.#encode(operation, payload).pipe(
      Effect.flatMap((encoded) => this.#persist({ ask: operation.name, payload: encoded })),
      Effect.flatMap((response) => this.#read(operation, response))
    )
  }

  /** Asks for a change, and waits until the node has its result. If it cannot know that, it fails with `Unknown`. */
  run<P, A, E>(operation: Operation<P, A, E>, payload: P): Effect.Effect<A, E | Unreachable | Unknown> {
    const begun = (key: number, encoded: unknown): Effect.Effect<Response, Unreachable> =>
      Effect.flatMap(
        this.#persist({ do: operation.name, payload: encoded, key, wait }),
        (response) => "working" in response ? begun(key, encoded) : Effect.succeed(response)
      )
    // Once the request is sent, the change may happen, whatever becomes of the connection or of the node.
    const finished = (response: Response): Effect.Effect<A, E | Unreachable | Unknown> =>
      "not" in response && response.not === "known" ? Effect.fail(unknown) : this.#read(operation, response)
    return Effect.gen({ self: this }, function*() {
      const encoded = yield* this.#encode(operation, payload)
      const opened = yield* this.#persist({ open: operation.name })
      if (!("key" in opened)) return yield* this.#read(operation, opened)
      return yield* finished(yield* Effect.mapError(begun(opened.key, encoded), () => unknown))
    })
  }

  #encode<P, A, E>(operation: Operation<P, A, E>, payload: P): Effect.Effect<unknown, Unreachable> {
    return Effect.suspend(() => {
      const encoded = Schema.encodeSync(operation.payload)(payload)
      const isLong = JSON.stringify(encoded).length > maxPayloadLength
      return isLong ? this.#fail("Refused", "the request is too long") : Effect.succeed(encoded)
    })
  }

  /** Repeats a request until there is a response, or until it is certain that the node cannot be asked. */
  readonly #persist = Effect.fnUntraced({ self: this }, function*(request: Request) {
    const text = encode(request)
    const clock = yield* Clock.Clock
    const attempts = new RetryPolicy()
    let left = this.#patience
    let error = new Unreachable({ node: this.#name, reason: "Silent", detail: silent })
    while (left > 0) {
      let begin = nowOf(clock)
      const answer = yield* this.#endpoints.ask(this.#name, text, {
        // Connecting has a time limit of its own, and does not count.
        connect: Number.POSITIVE_INFINITY,
        limit: Math.min(left, attempts.limit("wait" in request ? request.wait : 0, text.length)),
        patience: left,
        onLeave: () => void (begin = nowOf(clock))
      })
      if (typeof answer === "string") {
        const response = decode(answer)
        // A node without room for the request may have begun the change before.
        const isFull = "do" in request && Option.exists(response, (each) => "not" in each && each.not === "now")
        if (Option.isSome(response) && !isFull) return response.value
      } else if (answer.isCertain && answer.isSilent !== true) return yield* Effect.fail(answer.unreachable)
      else if (answer.unreachable.reason !== "Silent") error = answer.unreachable
      attempts.failed(typeof answer === "string" ? {} : answer)
      yield* attempts.rest(1, left)
      left -= nowOf(clock) - begin
    }
    return yield* Effect.fail(error)
  })

  #read<P, A, E>({ error, success }: Operation<P, A, E>, response: Response): Effect.Effect<A, E | Unreachable> {
    if ("not" in response) {
      const [reason, detail] = refusals[response.not]
      return this.#fail(reason, detail)
    }
    const foreign = () => this.#fail("Version", "its response makes no sense to this version")
    if ("ok" in response) return Effect.catch(Schema.decodeUnknownEffect(success)(response.ok), foreign)
    // Untested: only the types need it.
    if (!("failed" in response)) return foreign()
    return Effect.flatMap(Effect.catch(Schema.decodeUnknownEffect(error)(response.failed), foreign), Effect.fail)
  }

  #fail(reason: Unreachable["reason"], detail: string): Effect.Effect<never, Unreachable> {
    return Effect.fail(new Unreachable({ node: this.#name, reason, detail }))
  }
}

const unknown = new Unknown({ position: undefined })

const silent = "it is connected and does not answer. It may be stalled, or run an older version"

const refusals = {
  understood: ["Version", "it runs a version that does not know this request"],
  allowed: ["Forbidden", "its options forbid changes over the network"],
  now: ["Full", "it works on too many requests of operators"],
  known: ["Refused", "it was restarted"]
} as const

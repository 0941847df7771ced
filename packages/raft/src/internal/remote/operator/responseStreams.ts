/**
 * Streams a long response from a node to an operator.
 *
 * The opening request has an idempotency key, so the node handles it once. The operator then reads numbered chunks, and
 * may repeat the last read. The node reads ahead of the operator by about one chunk.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as FiberMap from "effect/FiberMap"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { Unknown } from "../../../RaftError.ts"
import * as UniqueIds from "../../primitives/uniqueIds.ts"
import { messageOf } from "../../reporting/defects.ts"
import type * as Operations from "../protocol/operatorApi.ts"
import type { Remote } from "./operatorClient.ts"

/**
 * The interval between idle checks, in milliseconds. The node closes a response if the operator has not read from it
 * since the last check.
 */
export const idleTimeout = 60_000

/** A read returns an empty chunk after this many milliseconds, so that the operator does not time out. */
const readTimeout = 200

/** How long an operator waits for the node to close a response, in milliseconds. */
const closeTimeout = 2000

const maxChunkBytes = 256 * 1024

/** The maximum length of an error message, in characters. */
const maxMessageLength = 4096

/** Buffers a response until the operator reads it. */
class OpenResponse {
  readonly #chunkBytes: number
  readonly #buffered: Array<Uint8Array> = []
  #bytes = 0
  #end: Pick<Operations.PartChunk, "error" | "isLast"> | undefined
  readonly #isReadable = Latch.makeUnsafe()
  readonly #isWritable = Latch.makeUnsafe(true)
  /** The number of the next chunk. `#previous` keeps the last chunk, in case the operator repeats a read. */
  #next = 0
  #previous: Operations.PartChunk | undefined
  #wasRead = false

  constructor(chunkBytes: number) {
    this.#chunkBytes = chunkBytes
  }

  /** Consumes the stream. Completes once the operator has stopped reading. */
  run(stream: Stream.Stream<Uint8Array, { readonly message: string }>): Effect.Effect<void> {
    const consume = Effect.map(Effect.exit(Stream.runForEach(stream, (chunk) => this.#write(chunk))), (exit) => {
      this.#end = { isLast: true, ...(Exit.isFailure(exit) && { error: describe(exit.cause) }) }
      this.#isReadable.openUnsafe()
    })
    const idle = Effect.repeat(
      Effect.delay(Effect.sync(() => this.#takeWasRead()), idleTimeout),
      { while: (wasRead) => wasRead }
    )
    return Effect.asVoid(Effect.raceFirst(Effect.andThen(consume, Effect.never), idle))
  }

  /** Returns the chunk with this number, or undefined if it is no longer available. */
  read(number: number): Effect.Effect<Operations.PartChunk | undefined> {
    this.#wasRead = true
    const ready = number === this.#next ? Effect.timeoutOption(this.#isReadable.await, readTimeout) : Effect.void
    return Effect.map(ready, () => {
      if (number === this.#next) {
        this.#previous = this.#take()
        this.#next = number + 1
      }
      return number === this.#next - 1 ? this.#previous : undefined
    })
  }

  #takeWasRead(): boolean {
    const wasRead = this.#wasRead
    this.#wasRead = false
    return wasRead
  }

  #write(chunk: Uint8Array): Effect.Effect<void> {
    if (chunk.length === 0) return Effect.void
    // Copy the chunk, because the stream may reuse its buffer. The `slice` of a `Buffer` would not copy.
    this.#buffered.push(Uint8Array.prototype.slice.call(chunk))
    this.#bytes += chunk.length
    if (this.#bytes >= this.#chunkBytes) this.#isWritable.closeUnsafe()
    this.#isReadable.openUnsafe()
    return this.#isWritable.await
  }

  #take(): Operations.PartChunk {
    const bytes = new Uint8Array(Math.min(this.#bytes, this.#chunkBytes))
    let offset = 0
    const rest = this.#buffered.splice(0).flatMap((chunk) => {
      const taken = chunk.subarray(0, bytes.length - offset)
      bytes.set(taken, offset)
      offset += taken.length
      return taken.length < chunk.length ? [chunk.subarray(taken.length)] : []
    })
    this.#buffered.push(...rest)
    this.#bytes -= bytes.length
    const chunk = { bytes, isLast: false, ...(this.#bytes === 0 && this.#end) }
    if (this.#bytes === 0 && this.#end === undefined) this.#isReadable.closeUnsafe()
    if (this.#bytes < this.#chunkBytes) this.#isWritable.openUnsafe()
    return chunk
  }
}

const describe = (cause: Cause.Cause<{ readonly message: string }>): string =>
  Option.match(Cause.findErrorOption(cause), {
    onNone: () => messageOf(Cause.squash(cause)),
    onSome: ({ message }) => message
  }).slice(0, maxMessageLength)

/**
 * Creates a node's set of open responses. `maxBytes` is the size limit of a message, which carries a chunk as base64.
 */
export const make = Effect.fnUntraced(function*(maxOpen: number, maxBytes: number) {
  const fibers = yield* FiberMap.make<number>()
  const responses = new Map<number, OpenResponse>()
  const chunkBytes = Math.min(maxChunkBytes, Math.floor(maxBytes / 2))
  return {
    /** Returns the ID of the response, or undefined if too many are open. */
    open: Effect.fnUntraced(function*(name: string, stream: Stream.Stream<Uint8Array, { readonly message: string }>) {
      const id = yield* UniqueIds.generateNumber(name)
      if (responses.size >= maxOpen) return undefined
      const response = new OpenResponse(chunkBytes)
      responses.set(id, response)
      const run = response.run(stream)
      yield* FiberMap.run(fibers, id, Effect.ensuring(run, Effect.sync(() => responses.delete(id))))
      return id
    }),
    read: (id: number, number: number) => responses.get(id)?.read(number) ?? Effect.undefined,
    close: (id: number) => Effect.andThen(Effect.sync(() => responses.delete(id)), FiberMap.remove(fibers, id))
  }
})

interface Request<A, E, Failure> {
  /** The name of the response in errors. */
  readonly name: string
  readonly open: Effect.Effect<A, E>
  readonly read: typeof Operations.readPartResponse
  readonly close: typeof Operations.closePartRequest
  /** Converts the message with which the node's stream has failed. */
  readonly toError: (message: string) => Failure
}

/** Opens a response from an operator. It stays open until the scope closes. */
export const receive = Effect.fnUntraced(function*<A extends { readonly id: number }, E, Failure>(
  remote: Pick<Remote, "ask">,
  { close, name, open, read, toError }: Request<A, E, Failure>
) {
  const reason = `${name} ended early, because the node restarted, became unreachable or closed it as idle`
  const lost = new Unknown({ position: undefined, reason })
  const opened = yield* Effect.acquireRelease(
    open,
    // Close the response even after an interruption, to stop the node's work.
    ({ id }) => Effect.ignore(Effect.timeoutOption(remote.ask(close, { id }), closeTimeout)),
    { interruptible: true }
  )
  const chunks = Stream.paginate(0, (number) =>
    Effect.flatMap(
      Effect.mapError(remote.ask(read, { id: opened.id, number }), () => lost),
      (chunk) =>
        chunk === undefined
          ? Effect.fail(lost)
          : Effect.succeed([[chunk], chunk.isLast ? Option.none() : Option.some(number + 1)] as const)
    ))
  const contentOf = ({ bytes, error }: Operations.PartChunk) =>
    Stream.concat(
      bytes.length === 0 ? Stream.empty : Stream.make(bytes),
      error === undefined ? Stream.empty : Stream.fail(toError(error))
    )
  return { opened, bytes: Stream.flatMap(chunks, contentOf) }
})

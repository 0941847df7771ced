/**
 * Fetches another member's snapshot over the side channel, and serves this node's snapshot to other members.
 *
 * The engine sends a snapshot only to a member that lacks entries. A diverged member has them all, so it pulls a
 * snapshot itself, one chunk at a time. If the serving member's snapshot is too old, that member takes a new snapshot
 * first. If the state hash does not cover the whole state, the snapshot must also be taken after a `Repair.verify`.
 *
 * The same messages transfer the typed state alone; see `stateFetch.ts`.
 */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as FiberHandle from "effect/FiberHandle"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { Scope } from "effect/Scope"
import * as Stream from "effect/Stream"
import type { Index, LogPosition, NodeId } from "../../../engine/data/LogPosition.ts"
import { crc32, matches } from "../../../shared/Checksum.ts"
import type { Notes } from "../../../Transport.ts"
import type { SnapshotExport } from "../../machine/snapshotExport.ts"
import * as JsonChannel from "../../primitives/jsonChannel.ts"

const Request = Schema.Struct({
  id: Schema.Natural,
  atLeast: Schema.Natural,
  offset: Schema.Natural,
  /** Whether the source may omit `Repair.verify`. The requester then verifies its copy after the restore. */
  skipsVerify: Schema.optionalKey(Schema.Boolean),
  /** Whether the typed state is enough. */
  isTyped: Schema.optionalKey(Schema.Boolean)
})
type Wanted = Pick<typeof Request.Type, "atLeast" | "isTyped" | "skipsVerify">

/**
 * Requests that a member run `Repair.verify` once it has applied `verifyAfter`. The member then responds with its
 * applied index.
 */
const VerifyRequest = Schema.Struct({ id: Schema.Natural, verifyAfter: Schema.Natural })
type AnyRequest = typeof Request.Type | typeof VerifyRequest.Type

/** Starts a step in the background, unless another step is running. */
type Prepare = (step: Effect.Effect<unknown>) => Effect.Effect<"pending">

const Chunk = Schema.Struct({
  index: Schema.Natural,
  term: Schema.Natural,
  /** For a typed state, `size` and `checksum` are final only in the last chunk. */
  size: Schema.Natural,
  checksum: Schema.Finite,
  offset: Schema.Natural,
  isVerified: Schema.optionalKey(Schema.Boolean),
  bytes: Schema.Uint8ArrayFromBase64
})
export type Chunk = typeof Chunk.Type

/** `pending`: the member is taking or comparing a snapshot. `rejected`: its state is not known to be correct. */
const Response = Schema.Struct({
  id: Schema.Natural,
  result: Schema.Union([Chunk, Schema.Natural, Schema.Literals(["pending", "rejected"])])
})
type Result = typeof Response.Type["result"]

export type ServeTyped = (to: NodeId, request: typeof Request.Type) => Effect.Effect<Result>

const messages = JsonChannel.make<AnyRequest | typeof Response.Type>(Schema.Union([Request, VerifyRequest, Response]))

/** A request is repeated after this many milliseconds, at most `maxRetries` times. */
const responseTimeout = 1000
const maxRetries = 4

/** While the member takes a snapshot, it is polled at this interval in milliseconds, for at most ten minutes. */
const pollInterval = 100
const maxPolls = 6000

export class FetchFailed extends Data.TaggedError("FetchFailed")<{ readonly message: string }> {}

export interface Fetched {
  readonly position: LogPosition
  /** Whether the snapshot was taken after a `Repair.verify`. */
  readonly isVerified: boolean
  /** The stream fails before its last chunk if the bytes do not match the snapshot's checksum. */
  readonly bytes: Stream.Stream<Uint8Array, FetchFailed>
}

export interface Options {
  readonly notes: Notes
  readonly isMember: (id: NodeId) => boolean
}

/** What a node needs to serve whole snapshots. */
export interface Source {
  readonly exporter: Pick<SnapshotExport, "read">
  /** The index of this node's current snapshot. */
  readonly snapshotIndex: () => Index
  /** The last applied index. Undefined if this node's state or snapshot may be wrong and `to` must not copy it. */
  readonly trustedIndex: (to: NodeId) => Index | undefined
  /** Whether the current snapshot must wait for a comparison with the members other than `to`. */
  readonly awaitsComparison: (to: NodeId) => boolean
  /** Returns `Repair.verify`, if it must run before a snapshot is served. */
  readonly verify: () => Effect.Effect<boolean> | undefined
  /** `Repair.verify`, for a `VerifyRequest`. */
  readonly verifyOnRequest: Effect.Effect<boolean> | undefined
  readonly takeSnapshot: Effect.Effect<unknown>
}

export class PeerSnapshots {
  /** What this node serves. Both must be set before `run` starts, or their requests are rejected. */
  source: Source | undefined
  typedSource: Effect.Effect<ServeTyped, never, Scope> | undefined
  private readonly options: Options
  /** The latest request of each member. */
  private readonly requests = new Map<NodeId, AnyRequest>()
  private readonly hasRequests = Latch.makeUnsafe()
  /**
   * The result of the last `verify`. `index` is the applied index when it finished. A request whose `atLeast` is at
   * most `covers` needs no new `verify`.
   */
  private verified = { index: 0, covers: -1, isApplied: false }
  private lastId = 0
  /** The requests in flight, by ID: at most one for each call of `fetch` or `verifyOn`. */
  private readonly awaited = new Map<number, { readonly from: NodeId; readonly resume: (result: Result) => void }>()

  constructor(options: Options) {
    this.options = options
    options.notes.listen(this.receive)
  }

  /** Serves the other members' requests. */
  readonly run: Effect.Effect<never> = Effect.scoped(Effect.gen({ self: this }, function*() {
    const preparing = yield* FiberHandle.make()
    const prepare: Prepare = (step) =>
      Effect.as(FiberHandle.run(preparing, step, { onlyIfMissing: true }), "pending" as const)
    const { source, typedSource } = this
    const serveTyped = typedSource && (yield* typedSource)
    const respond = (to: NodeId, request: AnyRequest) => {
      if ("verifyAfter" in request) return source && this.serveVerify(source, to, request.verifyAfter, prepare)
      return request.isTyped === true ? serveTyped?.(to, request) : source && this.serve(source, to, request, prepare)
    }
    while (true) {
      yield* this.hasRequests.await
      this.hasRequests.closeUnsafe()
      for (const [from, request] of this.requests) {
        this.requests.delete(from)
        const result = yield* respond(from, request) ?? Effect.succeed("rejected" as const)
        this.options.notes.send(from, messages.write({ id: request.id, result }))
      }
    }
  }))

  /** Starts to fetch a snapshot of `from` that includes entry `atLeast`. */
  fetch(from: NodeId, wanted: Wanted): Effect.Effect<Fetched, FetchFailed> {
    return Effect.map(this.chunkAt(from, wanted, 0), (first) => {
      const chunks = Stream.paginate(
        { offset: 0, sum: 0 },
        ({ offset, sum: before }) =>
          Effect.flatMap(offset === 0 ? Effect.succeed(first) : this.chunkAt(from, wanted, offset), (chunk) => {
            const end = offset + chunk.bytes.length
            const sum = crc32(chunk.bytes, before)
            const isLast = end >= chunk.size
            const isIntact = chunk.index === first.index &&
              (isLast ? matches({ size: end, checksum: sum }, chunk) : end > offset)
            return isIntact
              ? Effect.succeed([[chunk.bytes], isLast ? Option.none() : Option.some({ offset: end, sum })] as const)
              : Effect.fail(new FetchFailed({ message: `the snapshot of ${from} was replaced or is corrupt` }))
          })
      )
      return {
        position: { term: first.term, index: first.index },
        isVerified: first.isVerified === true,
        bytes: chunks
      }
    })
  }

  /**
   * Sends a `VerifyRequest`, and waits for its result. Returns undefined if the request has failed. Keeps waiting as
   * long as the member responds, because a retry would restart a long scan.
   */
  verifyOn(member: NodeId, verifyAfter: Index): Effect.Effect<Index | undefined> {
    return Effect.suspend(() => this.request(member, { id: ++this.lastId, verifyAfter })).pipe(
      Effect.delay(pollInterval),
      Effect.repeat({ while: (result): boolean => result === "pending" }),
      Effect.map((result) => typeof result === "number" && result >= verifyAfter ? result : undefined),
      Effect.orElseSucceed(() => undefined)
    )
  }

  private readonly chunkAt = Effect.fnUntraced({ self: this }, function*(from: NodeId, wanted: Wanted, offset: number) {
    const { atLeast } = wanted
    for (let polls = 0; polls < maxPolls; polls++) {
      const result = yield* this.request(from, { ...wanted, id: ++this.lastId, offset })
      if (result === "rejected") return yield* new FetchFailed({ message: `${from} has no snapshot to offer` })
      // Check the offset and index too, because a late response from before a restart can have the same request ID.
      if (typeof result === "object" && result.offset === offset && result.index >= atLeast) return result
      yield* Effect.sleep(pollInterval)
    }
    return yield* new FetchFailed({ message: `${from} has not taken a snapshot that includes entry ${atLeast}` })
  })

  private request(from: NodeId, request: AnyRequest): Effect.Effect<Result, FetchFailed> {
    return Effect.callback<Result>((resume) => {
      this.awaited.set(request.id, { from, resume: (result) => resume(Effect.succeed(result)) })
      this.options.notes.send(from, messages.write(request))
    }).pipe(
      Effect.ensuring(Effect.sync(() => this.awaited.delete(request.id))),
      Effect.timeout(responseTimeout),
      Effect.retry({ times: maxRetries }),
      Effect.mapError(() => new FetchFailed({ message: `${from} does not respond` }))
    )
  }

  /** Runs `verify` for the member `to`, and records the result. This node has applied the entries up to `covers`. */
  private recordVerify(source: Source, verify: Effect.Effect<boolean>, to: NodeId, covers: Index): Effect.Effect<void> {
    return Effect.map(verify, (isApplied) => {
      const index = source.trustedIndex(to)
      if (index !== undefined) this.verified = { index, covers, isApplied }
    })
  }

  private serveVerify(source: Source, to: NodeId, after: Index, prepare: Prepare): Effect.Effect<Result> {
    const applied = source.trustedIndex(to)
    const verify = source.verifyOnRequest
    if (applied === undefined || verify === undefined) return Effect.succeed("rejected")
    if (applied < after) return Effect.succeed("pending")
    if (after > this.verified.covers) return prepare(this.recordVerify(source, verify, to, applied))
    if (this.verified.isApplied) return Effect.succeed(this.verified.index)
    // Report a failure only once, so that the requester's retry runs `verify` again.
    this.verified = { ...this.verified, covers: after - 1 }
    return Effect.succeed("rejected")
  }

  private serve(
    source: Source,
    to: NodeId,
    { atLeast, offset, skipsVerify = false }: typeof Request.Type,
    prepare: Prepare
  ): Effect.Effect<Result> {
    const { awaitsComparison, exporter, snapshotIndex, takeSnapshot, trustedIndex } = source
    const applied = trustedIndex(to)
    if (applied === undefined) return Effect.succeed("rejected")
    if (applied < atLeast) return Effect.succeed("pending")
    const verify = offset === 0 && !skipsVerify && atLeast > this.verified.covers ? source.verify() : undefined
    // Run `verify` before serving the snapshot. `verify` fails if the requester is the leader, or if this node cannot
    // forward commands. In those cases the requester verifies its copy after the restore.
    if (verify !== undefined) return prepare(this.recordVerify(source, verify, to, applied))
    if (offset === 0 && snapshotIndex() < Math.max(atLeast, this.verified.index)) return prepare(takeSnapshot)
    if (offset === 0 && awaitsComparison(to)) return Effect.succeed("pending")
    return Effect.match(exporter.read({ exportId: to, offset, length: Number.MAX_SAFE_INTEGER }), {
      onFailure: () => "rejected",
      onSuccess: ({ bytes, snapshot: { checksum, index, size, term } }) => ({
        index,
        term,
        size,
        checksum,
        offset,
        isVerified: this.verified.isApplied && atLeast <= this.verified.covers,
        bytes
      })
    })
  }

  private readonly receive = (bytes: Uint8Array, from: NodeId, isClient: boolean): void => {
    const read = isClient ? Option.none() : messages.read(bytes)
    if (Option.isNone(read)) return
    const message = read.value
    if (!("result" in message)) {
      if (!this.options.isMember(from)) return
      this.requests.set(from, message)
      return void this.hasRequests.openUnsafe()
    }
    const awaited = this.awaited.get(message.id)
    if (awaited?.from === from) awaited.resume(message.result)
  }
}

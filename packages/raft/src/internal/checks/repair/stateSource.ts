/**
 * Serves this node's typed state to a member that cannot apply a command; see `stateFetch.ts`. The state is immutable,
 * so it is captured in constant time and encoded chunk by chunk as the member requests it. Nothing is written to disk.
 */
import * as Effect from "effect/Effect"
import * as Pull from "effect/Pull"
import * as RcMap from "effect/RcMap"
import type { Scope } from "effect/Scope"
import * as Stream from "effect/Stream"
import type { Index, LogPosition, NodeId } from "../../../engine/data/LogPosition.ts"
import { crc32 } from "../../../shared/Checksum.ts"
import type { Chunk, ServeTyped } from "./peerSnapshots.ts"

export interface Captured {
  readonly position: LogPosition
  readonly bytes: Stream.Stream<Uint8Array>
}

export interface Options {
  /** Whether this node's state may be copied, and includes entry `atLeast`. */
  readonly canOffer: (atLeast: Index) => boolean
  readonly capture: Effect.Effect<Captured, unknown>
  readonly chunkLimit: number
}

/** A captured state is released this many milliseconds after the member's last request. */
const idleTimeout = 30_000

const none: Uint8Array = new Uint8Array(0)

/** Returns a function that reads the chunks in order. It repeats the latest chunk for any offset but the next. */
const open = Effect.fnUntraced(function*({ capture, chunkLimit }: Options) {
  const { bytes, position } = yield* capture
  const pull = Pull.catchDone(yield* Stream.toPull(Stream.rechunk(bytes, 1)), () => Effect.undefined)
  let latest: Chunk = { ...position, size: 1, checksum: 0, offset: 0, bytes: none }
  let unsent: Uint8Array | undefined = none
  return Effect.fnUntraced(function*(offset: number) {
    if (offset !== latest.offset + latest.bytes.length) return latest
    const buffer = new Uint8Array(chunkLimit)
    let length = 0
    while (unsent !== undefined && length < chunkLimit) {
      const piece: Uint8Array = unsent.subarray(0, chunkLimit - length)
      buffer.set(piece, length)
      length += piece.length
      unsent = piece.length < unsent.length ? unsent.subarray(piece.length) : (yield* pull)?.[0]
    }
    const filled = buffer.subarray(0, length)
    const size = offset + length + (unsent === undefined ? 0 : 1)
    return latest = { ...position, size, checksum: crc32(filled, latest.checksum), offset, bytes: filled }
  })
})

/** Holds at most one captured state for each member. */
export const make = Effect.fnUntraced(function*(options: Options): Effect.fn.Return<ServeTyped, never, Scope> {
  const transfers = yield* RcMap.make({ lookup: (_member: NodeId) => open(options), idleTimeToLive: idleTimeout })
  return Effect.fnUntraced(function*(to, { atLeast, offset }) {
    if (!options.canOffer(atLeast)) return "rejected"
    const read = Effect.scoped(Effect.flatMap(RcMap.get(transfers, to), (chunkAt) => chunkAt(offset))).pipe(
      Effect.filterOrFail((chunk) => chunk.offset === offset && chunk.index >= atLeast),
      Effect.catchCause(() => Effect.as(RcMap.invalidate(transfers, to), "rejected" as const))
    )
    const result = yield* read
    // The rejection has dropped the member's previous transfer, so a new one can start.
    return result === "rejected" && offset === 0 ? yield* read : result
  })
})

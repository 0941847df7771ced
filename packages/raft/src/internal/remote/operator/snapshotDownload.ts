/** Copies the snapshot of a node over the network. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { isSameSnapshot, type Snapshot } from "../../../engine/data/Log.ts"
import { Unreachable } from "../../../RaftError.ts"
import * as Operations from "../protocol/operatorApi.ts"
import type { Remote } from "./operatorClient.ts"

export interface Copy {
  readonly snapshot: Snapshot
  readonly bytes: Stream.Stream<Uint8Array, Unreachable>
}

/** How many bytes to ask for. The node may send fewer. */
const pieceBytes = 1024 * 1024

/** How many pieces are asked for ahead, so that a distant node need not wait for the next request. */
const ahead = 4

/** Asks `remote` for its current snapshot. `node` is its name in errors. */
export const begin = (remote: Pick<Remote, "ask">, node: string): Effect.Effect<Copy, Unreachable> =>
  Effect.map(remote.ask(Operations.readSnapshot, { offset: 0, length: pieceBytes }), (first) => {
    const { bytes: { length }, snapshot } = first
    const refuse = (detail: string) => Effect.fail(new Unreachable({ node, reason: "Refused", detail }))
    const partial = refuse("it sent a part of its snapshot only")
    if (length === 0) return { snapshot, bytes: snapshot.size === 0 ? Stream.empty : Stream.fromEffect(partial) }
    const next = (place: number) => {
      const offset = place * length
      const size = Math.min(length, snapshot.size - offset)
      return Effect.flatMap(remote.ask(Operations.readSnapshot, { offset, length: size }), (piece) => {
        if (!isSameSnapshot(piece.snapshot, snapshot)) {
          return refuse(`a newer snapshot has replaced the one at entry ${snapshot.index}, which was being copied`)
        }
        return piece.bytes.length === size ? Effect.succeed(piece.bytes) : partial
      })
    }
    const places = Stream.range(1, Math.ceil(snapshot.size / length) - 1)
    const rest = Stream.mapEffect(places, next, { concurrency: ahead })
    return { snapshot, bytes: Stream.concat(Stream.succeed(first.bytes), rest) }
  })

/**
 * Reads the state of a typed service from the bytes of a snapshot, as they arrive.
 */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { SnapshotUnsupported } from "../../../StateMachine.ts"
import { lineOf } from "../../primitives/defects.ts"
import { Unsupported } from "../codec/codecs.ts"
import { UnknownField } from "../codec/strictDecoder.ts"
import { isExhaustion } from "../resourceErrors.ts"
import type { StateCodec } from "../upgrade/stateMigrations.ts"
import { JsonScanner } from "./jsonScanner.ts"

/** Dies of `SnapshotUnsupported` if the snapshot of the service `id` does not fit. */
export const restoreFrom = <E>(
  id: string,
  snapshots: StateCodec,
  pieces: Stream.Stream<Uint8Array, E>
): Effect.Effect<unknown, E> =>
  Effect.catchDefect(
    readPieces(snapshots, pieces),
    (defect) => Effect.die(isExhaustion(defect) ? defect : unsupported(id, defect))
  )

const unsupported = (id: string, defect: unknown): SnapshotUnsupported => {
  const reason = lineOf(defect)
  if (defect instanceof Unsupported) {
    return new SnapshotUnsupported({ detail: `${id}: the snapshot does not fit this release: ${reason}` })
  }
  const what = defect instanceof UnknownField
    ? `the state in the snapshot has a field that this release does not know: ${reason}`
    : `the snapshot does not fit the schema of the state (${reason})`
  return new SnapshotUnsupported({
    detail: `${id}: ${what}. ` +
      `Start the node with the release that wrote it, or with one that names the earlier state in toLayer`
  })
}

/** Lets other fibers run after each portion. */
const readPieces = Effect.fnUntraced(function*<E>(snapshots: StateCodec, pieces: Stream.Stream<Uint8Array, E>) {
  const source = new JsonScanner()
  const reading = snapshots.decode(source)
  const proceed = Effect.fnUntraced(function*(piece: Uint8Array | undefined) {
    source.push(piece)
    let step = reading.next()
    while (step.value === "pause" && step.done !== true) {
      yield* Effect.yieldNow
      step = reading.next()
    }
    return step
  })
  yield* Stream.runForEach(pieces, proceed)
  return (yield* proceed(undefined)).value
})

/**
 * Lets the members compare their databases after a node has started with an old file. Another program may have changed
 * that file meanwhile. Only commands take samples, so the node sends one that does nothing.
 */
import type { Raft } from "effect-raft/Raft"
import * as Effect from "effect/Effect"
import { encode } from "../protocol/commandCodec.ts"

/** A command takes no sample in the second of the last one. So the node waits that long before each attempt. */
const pause = 1000

export const request = ({ propose }: Pick<Raft["Service"], "propose">): Effect.Effect<void> =>
  Effect.suspend(() => propose(encode({ base: 0, ignoresForeignKeys: false, steps: [] }))).pipe(
    Effect.delay(pause),
    Effect.eventually,
    Effect.asVoid
  )

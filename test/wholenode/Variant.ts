/**
 * Nodes that are built in a wrong way. A test that finds nothing wrong with them is useless.
 */
import type * as Raft from "effect-raft/Raft"
import type { Storage } from "effect-raft/Storage"
import type { Transport } from "effect-raft/Transport"
import type { SkewedClock } from "../../packages/testing/src/internal/simulation/skewedClock.ts"
import type { FaultyDisk } from "./FaultyDisk.ts"
import type { Watch } from "./Watch.ts"
import type * as Wire from "./Wire.ts"

export interface Variant {
  readonly onDisk?: (disk: FaultyDisk) => void
  readonly onWatch?: (watch: Watch) => void
  readonly onClock?: (clock: SkewedClock) => void
  readonly storage?: (storage: Storage["Service"]) => Storage["Service"]
  readonly raft?: (raft: Raft.Raft["Service"]) => Raft.Raft["Service"]
  readonly transport?: (transport: Transport["Service"]) => Transport["Service"]
  readonly codec?: Wire.Codec
}

/** The correct node. */
export const sound: Variant = {}

/** Hooks for planting bugs in simulated nodes, to verify that the simulation detects them. */
import type * as Raft from "effect-raft/Raft"
import type { Storage } from "effect-raft/Storage"
import type { Transport } from "effect-raft/Transport"
import type { SkewedClock } from "../../packages/testing/src/internal/simulation/skewedClock.ts"
import type { FaultyDisk } from "./FaultyDisk.ts"
import type { Monitor } from "./SafetyMonitor.ts"
import type * as Wire from "./Wire.ts"

export interface Variant {
  readonly onDisk?: (disk: FaultyDisk) => void
  readonly onMonitor?: (monitor: Monitor) => void
  readonly onClock?: (clock: SkewedClock) => void
  readonly storage?: (storage: Storage["Service"]) => Storage["Service"]
  readonly raft?: (raft: Raft.Raft["Service"]) => Raft.Raft["Service"]
  readonly transport?: (transport: Transport["Service"]) => Transport["Service"]
  readonly codec?: Wire.Codec
}

/** The node without planted bugs. */
export const correct: Variant = {}

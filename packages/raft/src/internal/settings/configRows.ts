/** One row per setting of `RaftConfig`. A new setting needs a row here, and a documented field in its `Options`. */
import * as FeatureLevel from "../../engine/data/membership/FeatureLevel.ts"
import { defaults as engine } from "../../engine/data/Settings.ts"
import type * as SettingRows from "../../shared/SettingRows.ts"

interface Row extends SettingRows.Row {
  /** The table of the configuration guide that lists the setting. */
  readonly section: "timeouts" | "requests" | "replication" | "snapshots" | "upgrades"
}

const mib = 1024 * 1024

/** About twelve days. Twice this value still fits in a platform timer. */
const maxTimeout = 1_000_000_000

export const rows = {
  electionTimeout: { section: "timeouts", kind: "duration", default: engine.electionTimeout, max: maxTimeout },
  maxElectionTimeout: { section: "timeouts", kind: "duration", default: 0, min: 0, max: 2 * maxTimeout },
  heartbeatInterval: { section: "timeouts", kind: "duration", default: engine.heartbeatInterval },
  quietHeartbeatInterval: { section: "timeouts", kind: "duration", default: 150 },
  commitDelay: { section: "timeouts", kind: "duration", default: engine.commitDelay, min: 0 },
  maxClockDrift: { section: "timeouts", kind: "number", default: engine.maxClockDrift, max: 90 },
  maxDiskStall: { section: "timeouts", kind: "duration", default: 1000 },
  requestTimeout: { section: "timeouts", kind: "duration", default: 5000 },
  proposalDelay: { section: "timeouts", kind: "duration", default: 0, min: 0 },
  shutdownTimeout: { section: "timeouts", kind: "duration", default: 1000, min: 0 },

  maxEntriesOutstanding: { section: "requests", kind: "number", default: engine.maxEntriesOutstanding },
  maxBytesOutstanding: { section: "requests", kind: "size", default: engine.maxBytesOutstanding },
  maxEntriesApplying: { section: "requests", kind: "number", default: engine.maxEntriesApplying },
  maxRequests: { section: "requests", kind: "number", default: 16_384 },
  maxRequestBytes: { section: "requests", kind: "size", default: 16 * mib },
  maxCommandBytes: { section: "requests", kind: "size", default: 4 * mib },

  maxEntriesPerMessage: { section: "replication", kind: "number", default: engine.maxEntriesPerMessage },
  maxEntriesInFlight: { section: "replication", kind: "number", default: engine.maxEntriesInFlight },
  maxBytesInFlight: { section: "replication", kind: "size", default: engine.maxBytesInFlight },
  maxInbox: { section: "replication", kind: "number", default: 4096 },
  maxMessageBytes: { section: "replication", kind: "size", default: mib, max: 64 * mib },
  maxTailBytes: { section: "replication", kind: "size", default: 32 * mib },
  maxHeldMessages: { section: "replication", kind: "number", default: 4096 },

  snapshotEntries: { section: "snapshots", kind: "number", default: engine.snapshotEntries, min: 0 },
  snapshotBytes: { section: "snapshots", kind: "size", default: engine.snapshotBytes, min: 0 },
  entriesKept: { section: "snapshots", kind: "number", default: engine.entriesKept },
  maxKeptBytes: { section: "snapshots", kind: "size", default: 64 * mib },
  snapshotChunkBytes: { section: "snapshots", kind: "size", default: engine.snapshotChunkBytes, max: 64 * mib },
  maxChunksInFlight: { section: "snapshots", kind: "number", default: engine.maxChunksInFlight },

  featureLevel: { section: "upgrades", kind: "number", default: 0, min: 0, max: FeatureLevel.newest },
  acceptReplay: { section: "upgrades", kind: "number", default: 0, min: 0 }
} satisfies Record<string, Row>

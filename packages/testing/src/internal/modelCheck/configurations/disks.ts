/**
 * Configurations of the model checker for snapshots and for disks that lose data.
 *
 * @since 0.1.0
 */
import type { Configuration } from "../../../ModelCheck.ts"

/** n3 lacks entries that the other nodes have only in their snapshots. */
const behind = [
  "settings snapshotEntries=2 entriesKept=0 snapshotChunkBytes=1 maxChunksInFlight=2",
  "node n1 n2 voters=n1,n2,n3 term=1 log=1-3@1 snapshot=2 first=3 commit=3",
  "node n3 voters=n1,n2,n3 term=1 log=1@1"
]

/** n1 leads. n3 was cut off, and n1 asks it how much of the snapshot it has. */
const away = [
  "settings snapshotEntries=2 entriesKept=0 snapshotChunkBytes=2 maxChunksInFlight=2",
  ...behind.slice(1),
  "isolate n3",
  "timeout n1",
  "deliver",
  "heal",
  "timeout n1",
  "drop n1→n2 AppendEntries"
]

/**
 * @category configurations
 * @since 0.1.0
 */
export const snapshots: Configuration = {
  name: "snapshots",
  about: "a follower receives a snapshot in chunks while leaders change",
  setup: away,
  allowance: { timeouts: 1, losses: 1 },
  isOrdered: true
}

/**
 * @category configurations
 * @since 0.1.0
 */
export const snapshotsInDisorder: Configuration = {
  name: "snapshots-disorder",
  about: "chunks of a snapshot are reordered and repeated while a command is committed",
  setup: away,
  allowance: { proposals: 1, repetitions: 1 },
  maxFlights: 6
}

/**
 * @category configurations
 * @since 0.1.0
 */
export const snapshotsOnSlowDisks: Configuration = {
  name: "snapshots-slow-disks",
  about: "a snapshot is installed on a slow disk, and the node may crash before it is complete",
  setup: [
    "settings snapshotEntries=2 entriesKept=0 snapshotChunkBytes=1 maxChunksInFlight=2",
    ...away.slice(1),
    "disk n3 slow"
  ],
  allowance: { heartbeats: 1, crashes: 1, losses: 1 },
  isOrdered: true
}

/**
 * n1 and n3 have committed an entry that n2 lacks.
 *
 * @category configurations
 * @since 0.1.0
 */
export const damagedDisk: Configuration = {
  name: "damaged-disk",
  about: "a disk loses committed entries, detectably, while leaders change",
  setup: ["node n1 n3 voters=n1,n2,n3 term=1 log=1-2@1 commit=2", "node n2 voters=n1,n2,n3 term=1 log=1@1"],
  allowance: { timeouts: 3, crashes: 1, damages: 1 },
  isOrdered: true,
  maxTerm: 4
}

/**
 * n3 lacks an entry that was committed with its vote, and learns this from n1. It does not restart: it would forget
 * this.
 *
 * @category configurations
 * @since 0.1.0
 */
export const tornDisk: Configuration = {
  name: "torn-disk",
  about: "a disk has lost committed entries without a trace, while leaders change",
  setup: [
    "node n1 n2 n3",
    "timeout n1",
    "deliver",
    "propose n1",
    "deliver n1→n3",
    "deliver n3→n1",
    "crash n3",
    "tear n3 from 2",
    "restart n3",
    "timeout n1",
    "deliver n1→n3"
  ],
  allowance: { timeouts: 2, heartbeats: 1 },
  isOrdered: true,
  maxTerm: 3
}

/**
 * The members know each other's disks. Then a node restarts with another disk, which is empty.
 *
 * @category configurations
 * @since 0.1.0
 */
export const lostDisk: Configuration = {
  name: "lost-disk",
  about: "a node restarts with an empty disk while leaders change",
  setup: [
    "disks named",
    "node n1 n2 n3",
    "timeout n1",
    "deliver",
    "timeout n1",
    "deliver",
    "isolate n2",
    "propose n1",
    "deliver",
    "heal"
  ],
  allowance: { timeouts: 2, crashes: 1, wipes: 1 },
  isOrdered: true,
  maxTerm: 3
}

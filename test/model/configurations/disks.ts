/** Model checker configurations for snapshots and for disks that lose data. */
import type { Configuration } from "../ModelCheck.ts"

/** n3 lacks entries that the other nodes have only in their snapshots. */
const behind = [
  "settings snapshotEntries=2 entriesKept=0 snapshotChunkBytes=1 maxChunksInFlight=2",
  "node n1 n2 voters=n1,n2,n3 term=1 log=1-3@1 snapshot=2 first=3 commit=3",
  "node n3 voters=n1,n2,n3 term=1 log=1@1"
]

/** n1 is leader. n3 was partitioned, and n1 is probing how much of the snapshot n3 has. */
const partitioned = [
  "settings snapshotEntries=2 entriesKept=0 snapshotChunkBytes=2 maxChunksInFlight=2",
  ...behind.slice(1),
  "isolate n3",
  "timeout n1",
  "deliver",
  "heal",
  "timeout n1",
  "drop n1→n2 AppendEntries"
]

/** A follower receives a snapshot in chunks while leaders change. */
export const snapshots: Configuration = {
  name: "snapshots",
  about: "a follower receives a snapshot in chunks while leaders change",
  setup: partitioned,
  allowance: { timeouts: 1, losses: 1 },
  isOrdered: true
}

/** Snapshot chunks are reordered and duplicated while a command is committed. */
export const snapshotsInDisorder: Configuration = {
  name: "snapshots-disorder",
  about: "snapshot chunks are reordered and duplicated while a command is committed",
  setup: partitioned,
  allowance: { proposals: 1, repetitions: 1 },
  maxFlights: 6
}

/** A snapshot is installed on a slow disk, and the node may crash before the installation is complete. */
export const snapshotsOnSlowDisks: Configuration = {
  name: "snapshots-slow-disks",
  about: "a snapshot is installed on a slow disk, and the node may crash before it is complete",
  setup: [
    "settings snapshotEntries=2 entriesKept=0 snapshotChunkBytes=1 maxChunksInFlight=2",
    ...partitioned.slice(1),
    "disk n3 slow"
  ],
  allowance: { heartbeats: 1, crashes: 1, losses: 1 },
  isOrdered: true
}

/** n1 and n3 have committed an entry that n2 lacks. Then a disk is corrupted, and its node detects the corruption. */
export const damagedDisk: Configuration = {
  name: "damaged-disk",
  about: "a disk loses committed entries, detectably, while leaders change",
  setup: ["node n1 n3 voters=n1,n2,n3 term=1 log=1-2@1 commit=2", "node n2 voters=n1,n2,n3 term=1 log=1@1"],
  allowance: { timeouts: 3, crashes: 1, damages: 1 },
  isOrdered: true,
  maxTerm: 4
}

/**
 * n3 lost a committed entry that it had acknowledged, and did not detect the loss. n1 has since reported the loss to
 * n3. A restart would discard that report, so this configuration allows no crashes.
 */
export const tornDisk: Configuration = {
  name: "torn-disk",
  about: "a disk loses committed entries, undetectably, while leaders change",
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

/** A node restarts with an empty disk after all disk IDs were recorded. */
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

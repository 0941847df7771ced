/**
 * Model checker configurations for bootstrap, and for assigning a cluster ID (`origin`) to an older cluster.
 *
 * Cluster IDs are enabled in all these configurations. Nodes complete a handshake as soon as they can reach each other;
 * later messages may be lost.
 */
import type { Configuration } from "../ModelCheck.ts"

/** Three nodes bootstrap a cluster while nodes crash. */
export const founding: Configuration = {
  name: "founding",
  about: "three nodes bootstrap a cluster with a cluster ID while nodes crash",
  setup: ["origins drawn", "node n1 n2 n3"],
  allowance: { timeouts: 3, crashes: 1, losses: 1 },
  isOrdered: true,
  maxTerm: 3
}

/** Two nodes and a witness bootstrap a cluster while nodes crash. */
export const foundingWithWitness: Configuration = {
  name: "founding-witness",
  about: "two nodes and a witness bootstrap a cluster while nodes crash",
  setup: ["origins drawn", "node n1 n2 n3*"],
  allowance: { timeouts: 3, crashes: 1 },
  isOrdered: true,
  maxTerm: 3
}

/** Bootstrap with conflicting initial members: n3 has a longer list, which is corrected during recovery. */
export const foundersDiffer: Configuration = {
  name: "founders-differ",
  about: "one of three initial members has a different member list, which is corrected during recovery",
  setup: ["origins drawn", "node n1 n2 voters=n1,n2,n3", "node n3 voters=n1,n2,n3,n4"],
  allowance: { timeouts: 3, crashes: 1 },
  isOrdered: true,
  maxTerm: 3
}

/**
 * n1 is a single-node cluster. The new nodes n2 and n3 list n1 to n3 as initial members, and are a majority of that
 * list.
 */
export const grownByConfiguration: Configuration = {
  name: "grown-by-configuration",
  about: "a cluster of one exists, and two new nodes are configured with three initial members",
  setup: ["origins drawn", "node n1", "timeout n1", "node n2 n3 voters=n1,n2,n3", "deliver"],
  allowance: { timeouts: 2, crashes: 1, losses: 1 },
  wishes: ["change ? add-voter n2"],
  isOrdered: true,
  maxTerm: 3
}

/**
 * A log format upgrade. The log has no cluster ID yet, and n3 runs a version that cannot read cluster IDs. n3 may be
 * upgraded at any point.
 */
export const upgrade: Configuration = {
  name: "upgrade",
  about: "an older cluster gets a cluster ID once all members run a version that can read it",
  setup: ["origins drawn", "reads n3 format 0", "node n1 n2 n3 term=1 log=1@1 commit=1"],
  allowance: { timeouts: 2, crashes: 1, proposals: 1 },
  wishes: ["reads n3 format 1"],
  isOrdered: true,
  maxTerm: 3
}

/**
 * What the model checker looks at where nodes with empty logs found a cluster, or must not, and where an older cluster
 * gets an origin.
 *
 * In each of them clusters have an origin. Nodes introduce themselves as soon as they can reach each other, as with a
 * transport that greets them; messages after that may be lost.
 *
 * @since 0.1.0
 */
import type { Configuration } from "../../../ModelCheck.ts"

/**
 * @category configurations
 * @since 0.1.0
 */
export const founding: Configuration = {
  name: "founding",
  about: "three nodes found a cluster with an origin, and crash meanwhile",
  setup: ["origins drawn", "node n1 n2 n3"],
  allowance: { timeouts: 3, crashes: 1, losses: 1 },
  isOrdered: true,
  maxTerm: 3
}

/**
 * @category configurations
 * @since 0.1.0
 */
export const foundingWithWitness: Configuration = {
  name: "founding-witness",
  about: "two nodes and a witness found a cluster, and crash meanwhile",
  setup: ["origins drawn", "node n1 n2 n3*"],
  allowance: { timeouts: 3, crashes: 1 },
  isOrdered: true,
  maxTerm: 3
}

/**
 * n3 was given a longer list. It is corrected when the cluster recovers.
 *
 * @category configurations
 * @since 0.1.0
 */
export const foundersDiffer: Configuration = {
  name: "founders-differ",
  about: "one of three founders was given another list, which is corrected in the end",
  setup: ["origins drawn", "node n1 n2 voters=n1,n2,n3", "node n3 voters=n1,n2,n3,n4"],
  allowance: { timeouts: 3, crashes: 1 },
  isOrdered: true,
  maxTerm: 3
}

/**
 * n2 and n3 are a majority of the list that they were given, and belong to no cluster.
 *
 * @category configurations
 * @since 0.1.0
 */
export const grownByConfiguration: Configuration = {
  name: "grown-by-configuration",
  about: "a cluster of one exists, and two new nodes were given a list of three",
  setup: ["origins drawn", "node n1", "timeout n1", "node n2 n3 voters=n1,n2,n3", "deliver"],
  allowance: { timeouts: 2, crashes: 1, losses: 1 },
  wishes: ["change ? add-voter n2"],
  isOrdered: true,
  maxTerm: 3
}

/**
 * The log has no origin yet. n3 runs a program that cannot read one, and gets the new program at any time.
 *
 * @category configurations
 * @since 0.1.0
 */
export const upgrade: Configuration = {
  name: "upgrade",
  about: "an older cluster gets an origin once all its members run a program that can read it",
  setup: ["origins drawn", "reads n3 format 0", "node n1 n2 n3 term=1 log=1@1 commit=1"],
  allowance: { timeouts: 2, crashes: 1, proposals: 1 },
  wishes: ["reads n3 format 1"],
  isOrdered: true,
  maxTerm: 3
}

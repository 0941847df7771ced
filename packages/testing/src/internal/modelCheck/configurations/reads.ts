/** Model checker configurations for reads. */
import type { Configuration } from "../../../ModelCheck.ts"
import { led } from "./setups.ts"

/**
 * Any node serves linearizable reads while leaders change.
 *
 * @category configurations
 * @since 0.1.0
 */
export const reads: Configuration = {
  name: "reads",
  about: "any node serves reads while leaders change",
  setup: led,
  allowance: { timeouts: 1, reads: 2 },
  readers: "all",
  isOrdered: true
}

/**
 * A leader serves lease reads while other nodes are elected.
 *
 * @category configurations
 * @since 0.1.0
 */
export const leases: Configuration = {
  name: "leases",
  about: "a leader serves lease reads while other nodes are elected",
  setup: led,
  allowance: { timeouts: 1, heartbeats: 1, leaseReads: 1 },
  isOrdered: true
}

/**
 * Lease reads on n1, which restarted with four times the election timeout of n2 and n3 and is leader.
 *
 * @category configurations
 * @since 0.1.0
 */
export const leasesWithOtherSettings: Configuration = {
  name: "leases-settings",
  about: "a leader with a longer election timeout than its peers serves lease reads while they start elections",
  setup: [
    "origins drawn",
    ...led,
    "crash n1",
    "settings electionTimeout=4",
    "restart n1",
    "timeout n1",
    "deliver",
    "timeout n1",
    "deliver"
  ],
  allowance: { timeouts: 2, heartbeats: 1, leaseReads: 1 },
  isOrdered: true,
  maxTerm: 4
}

/**
 * A leader serves lease reads during a leadership transfer.
 *
 * @category configurations
 * @since 0.1.0
 */
export const leasesInTransfers: Configuration = {
  name: "leases-transfer",
  about: "a leader serves lease reads during a leadership transfer",
  setup: led,
  allowance: { timeouts: 1, leaseReads: 1 },
  wishes: ["transfer ? to n2 within 1"],
  isOrdered: true
}

/** Configurations of the model checker for reads. */
import type { Configuration } from "../../../ModelCheck.ts"
import { led } from "./setups.ts"

/**
 * @category configurations
 * @since 0.1.0
 */
export const reads: Configuration = {
  name: "reads",
  about: "any node is asked for reads while leaders change",
  setup: led,
  allowance: { timeouts: 1, reads: 2 },
  readers: "all",
  isOrdered: true
}

/**
 * @category configurations
 * @since 0.1.0
 */
export const leases: Configuration = {
  name: "leases",
  about: "a leader reads by its lease while other nodes become leaders",
  setup: led,
  allowance: { timeouts: 1, heartbeats: 1, leaseReads: 1 },
  isOrdered: true
}

/**
 * n1 restarted with an election timeout four times as long as that of n2 and n3, and leads.
 *
 * @category configurations
 * @since 0.1.0
 */
export const leasesWithOtherSettings: Configuration = {
  name: "leases-settings",
  about: "a leader with a longer election timeout than the others reads by its lease while they stand for election",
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
 * @category configurations
 * @since 0.1.0
 */
export const leasesInTransfers: Configuration = {
  name: "leases-transfer",
  about: "a leader reads by its lease while leadership is transferred",
  setup: led,
  allowance: { timeouts: 1, leaseReads: 1 },
  wishes: ["transfer ? to n2 within 1"],
  isOrdered: true
}

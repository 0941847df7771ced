/** The services that a node hosts, given those that the application lists. */
import * as Locks from "effect-raft/Locks"
import type { NodeLayer } from "effect-raft/Replicated"
import * as ReplicatedCron from "effect-raft/ReplicatedCron"
import { withDefault, withRequired } from "effect-raft/shared/DefaultServices"

/**
 * The node always hosts the locks. Otherwise the release that adds a migrator would also add a service, and its first
 * node would have to migrate without the lock. It also hosts cron. A job registers its schedule at startup, so a
 * release that added the service with its first job could not be rolled back.
 */
export const of = (listed: ReadonlyArray<NodeLayer<never>>): ReadonlyArray<NodeLayer<never>> =>
  withDefault(withRequired(listed, Locks.layer), ReplicatedCron.layer)

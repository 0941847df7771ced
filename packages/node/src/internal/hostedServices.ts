/** The services that a node hosts, given those that the application lists. */
import { isListed, withDefault, withRequired } from "effect-raft/integration/DefaultServices"
import * as Locks from "effect-raft/Locks"
import { type NodeLayer, retired } from "effect-raft/Replicated"
import * as ReplicatedCron from "effect-raft/ReplicatedCron"

type Layers = ReadonlyArray<NodeLayer<never>>

/**
 * The node always hosts the locks. Otherwise the release that adds a migrator would also add a service, and its first
 * node would have to migrate without the lock. It also hosts cron. A job registers its schedule at startup, so a
 * release that added the service with its first job could not be rolled back.
 */
export const of = (listed: Layers): Layers => withDefault(withRequired(listed, Locks.layer), ReplicatedCron.layer)

/** The services of `@effect-raft/stores`. Their IDs are repeated here, because that package is optional. */
const stores = ["Keys", "Limits", "Mailboxes", "Queues"].map((name) => `effect-raft/stores/${name}`)

/** The services of both versions in a rehearsal. A store that neither lists is retired, so that its data is skipped. */
export const rehearsed = (before: Layers, after: Layers): readonly [before: Layers, after: Layers] => {
  const skipped = stores.filter((id) => !isListed([...before, ...after], id)).map((id) => retired(id))
  return [[...of(before), ...skipped], [...of(after), ...skipped]]
}

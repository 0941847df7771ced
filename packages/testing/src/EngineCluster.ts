/**
 * A simulated cluster of nodes that run the engine, with simulated disks and network.
 *
 * The caller drives every event: which message arrives, which timer fires, which write completes and which node
 * crashes. A script can therefore reproduce one exact scenario, and a random walk can explore thousands. The cluster
 * invariants are checked after every step, and `observe` receives each event.
 *
 * @stability experimental
 */
export {
  type Cluster,
  copy,
  type Event,
  introduce,
  link,
  make,
  nodeOf,
  type Reduce
} from "./internal/engineCluster/cluster.ts"
export type { Birth, Flight, Node } from "./internal/engineCluster/engineNode.ts"
export { add, crash, damage, restart, tear, wipe } from "./internal/engineCluster/nodeLifecycle.ts"
export {
  applied,
  block,
  deliver,
  deliverRound,
  persist,
  received,
  settle,
  take,
  taken,
  timer,
  untaken
} from "./internal/engineCluster/steps.ts"

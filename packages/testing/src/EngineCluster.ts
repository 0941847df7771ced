/**
 * Simulated nodes that run the engine, with simulated disks and a simulated network.
 *
 * Nothing happens by itself. The caller decides which message arrives, which timer fires, which write completes, and
 * which node crashes. So a script can tell one exact story, and a random walk can try thousands. The invariants of the
 * cluster are checked after every step, and `observe` is told what happened.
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

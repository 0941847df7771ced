/** Lets a test create a cluster while one of its initial members is missing. */
import * as Context from "effect/Context"

/**
 * Whether a quorum of the initial members may create the cluster. That is safe only if no member can have data yet.
 */
export const QuorumBootstrap = Context.Reference<boolean>("effect-raft/QuorumBootstrap", { defaultValue: () => false })

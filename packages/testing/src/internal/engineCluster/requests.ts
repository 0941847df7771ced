/**
 * The requests of clients and operators, as inputs of the engine. Each has its own handle.
 */
import { type Input, LastResort, type LogPosition, type Membership, type State } from "effect-raft/engine"
import * as ClusterInvariants from "../../ClusterInvariants.ts"
import type * as EngineCluster from "../../EngineCluster.ts"

type Cluster = EngineCluster.Cluster

/** Proposes `count` commands of `bytes` bytes each. */
export const proposal = (cluster: Cluster, node: EngineCluster.Node, count: number, bytes = 0): Input.Input => {
  const batch = ++cluster.handles
  const size = bytes === 0 ? {} : { bytes }
  const contents = Array.from({ length: count }, (_, place) => ({
    content: ClusterInvariants.contentOf(batch, place),
    ...size
  }))
  node.payloads.set(batch, { first: undefined, contents })
  return { _tag: "Propose", now: cluster.now, batch, count, ...(bytes > 0 && { bytes: bytes * count }) }
}

/** Asks for a read. A script may give the handle, because a restarted node may use old handles again. */
export const read = (cluster: Cluster, isLease = false, handle?: State.Handle): Input.Input => ({
  _tag: "Read",
  now: cluster.now,
  isLease,
  read: handle ?? ++cluster.handles
})

export const change = (
  cluster: Cluster,
  change: Membership.Change,
  expected?: LogPosition.Index,
  ignoresHealth = false
): Input.Input => ({
  _tag: "ChangeMembership",
  now: cluster.now,
  request: ++cluster.handles,
  change,
  expected,
  ...(ignoresHealth && { ignoresHealth })
})

export const transfer = (cluster: Cluster, to: LogPosition.NodeId, within: number): Input.Input => ({
  _tag: "TransferLeadership",
  now: cluster.now,
  request: ++cluster.handles,
  to,
  deadline: cluster.now + within
})

export const snapshot = (cluster: Cluster): Input.Input => ({
  _tag: "RequestSnapshot",
  now: cluster.now,
  request: ++cluster.handles
})

/** Plans how these survivors can go on without the other nodes. Returns a sentence if they cannot. */
export const plan = (survivors: ReadonlyArray<EngineCluster.Node>): LastResort.Plan | string =>
  LastResort.plan(survivors.map(({ state }) => LastResort.summarize(state)))

export const force = (cluster: Cluster, { last, membership, term }: LastResort.Plan): Input.Input => ({
  _tag: "ForceMembership",
  now: cluster.now,
  request: ++cluster.handles,
  term,
  membership,
  last
})

/** Script commands that slow down disks and state machines, and complete their pending work. */
import * as EngineCluster from "../../EngineCluster.ts"
import { type Command, type Commands, liveNode, type Stage } from "./context.ts"
import * as Notation from "./notation.ts"

const parseSpeed = (context: Stage, words: ReadonlyArray<string>): { node: EngineCluster.Node; isSlow: boolean } => {
  const [id, speed] = words
  if (speed !== "slow" && speed !== "fast") throw new Error(`expected slow or fast, got "${speed}"`)
  return { node: liveNode(context, id), isSlow: speed === "slow" }
}

/** Blocks a state machine, as if it needed a newer application version, or unblocks it. */
const machine: Command = (context, { words: [id, mode] }) => {
  if (mode !== "waits" && mode !== "works") throw new Error(`expected waits or works, got "${mode}"`)
  EngineCluster.block(context.cluster, liveNode(context, id), mode === "waits")
}

/** Sets how a node writes snapshots. */
const snapshots: Command = (context, { words: [id, mode] }) => {
  const node = liveNode(context, id)
  if (mode !== "slow" && mode !== "fast" && mode !== "otherwise") {
    throw new Error(`expected slow, fast or otherwise, got "${mode}"`)
  }
  if (mode === "otherwise") {
    node.dialect++
    return
  }
  node.isSnapshotSlow = mode === "slow"
  if (mode === "fast") EngineCluster.taken(context.cluster, node)
}

/** Commands for slow disks and state machines. */
export const speeds: Commands = {
  disk: (context, { words }) => {
    const { isSlow, node } = parseSpeed(context, words)
    if (!isSlow) EngineCluster.persist(context.cluster, node, node.state.durability.issued)
    node.isDiskSlow = isSlow
    // Also complete any writes that the first `persist` triggered.
    if (!isSlow) EngineCluster.persist(context.cluster, node, node.state.durability.issued)
  },
  stall: (context, { words: [id, mode] }) => {
    if (mode !== "on" && mode !== "off") throw new Error(`expected on or off, got "${mode}"`)
    const node = liveNode(context, id)
    EngineCluster.take(context.cluster, node, [{
      _tag: "DiskStalled",
      now: context.cluster.now,
      isStalled: mode === "on"
    }])
  },
  persist: (context, { words: [id, write] }) => {
    const writer = liveNode(context, id)
    const upTo = write === undefined ? writer.state.durability.issued : Notation.parseNumber(write)
    EngineCluster.persist(context.cluster, writer, upTo)
  },
  apply: (context, { words }) => {
    const { isSlow, node } = parseSpeed(context, words)
    node.isApplySlow = isSlow
    if (!isSlow) EngineCluster.applied(context.cluster, node, node.state.handed)
  },
  applied: (context, { words: [id, index] }) =>
    EngineCluster.applied(context.cluster, liveNode(context, id), Notation.parseNumber(index)),
  machine,
  snapshots,
  taken: (context, { words: [id] }) => EngineCluster.taken(context.cluster, liveNode(context, id)),
  untaken: (context, { words: [id] }) => EngineCluster.untaken(context.cluster, liveNode(context, id))
}

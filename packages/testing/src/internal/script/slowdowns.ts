/** Commands of a script that slow down disks and state machines, and finish their work. */
import * as EngineCluster from "../../EngineCluster.ts"
import { type Command, type Commands, liveNode, type Stage } from "./context.ts"
import * as Notation from "./notation.ts"

const setSpeed = (stage: Stage, words: ReadonlyArray<string>): { node: EngineCluster.Node; isSlow: boolean } => {
  const [id, speed] = words
  if (speed !== "slow" && speed !== "fast") throw new Error(`"${speed}" is neither slow nor fast`)
  return { node: liveNode(stage, id), isSlow: speed === "slow" }
}

/** Lets a state machine wait for another release of the program, or work again. */
const machine: Command = (stage, { words: [id, how] }) => {
  if (how !== "waits" && how !== "works") throw new Error(`"${how}" is not what a state machine does`)
  EngineCluster.block(stage.cluster, liveNode(stage, id), how === "waits")
}

/** Sets how a node writes snapshots. */
const snapshots: Command = (stage, { words: [id, way] }) => {
  const node = liveNode(stage, id)
  if (way !== "slow" && way !== "fast" && way !== "otherwise") throw new Error(`"${way}" is no way to write a snapshot`)
  if (way === "otherwise") {
    node.dialect++
    return
  }
  node.isSnapshotSlow = way === "slow"
  if (way === "fast") EngineCluster.taken(stage.cluster, node)
}

/** Commands for slow disks and state machines. */
export const speeds: Commands = {
  disk: (stage, { words }) => {
    const { isSlow, node } = setSpeed(stage, words)
    if (!isSlow) EngineCluster.persist(stage.cluster, node, node.state.durability.issued)
    node.isDiskSlow = isSlow
    // What the completion made the node write is quick already.
    if (!isSlow) EngineCluster.persist(stage.cluster, node, node.state.durability.issued)
  },
  stall: (stage, { words: [id, how] }) => {
    if (how !== "on" && how !== "off") throw new Error(`"${how}" is not how a disk stalls`)
    const node = liveNode(stage, id)
    EngineCluster.take(stage.cluster, node, [{ _tag: "DiskStalled", now: stage.cluster.now, isStalled: how === "on" }])
  },
  persist: (stage, { words: [id, write] }) => {
    const writer = liveNode(stage, id)
    const upTo = write === undefined ? writer.state.durability.issued : Notation.parseNumber(write)
    EngineCluster.persist(stage.cluster, writer, upTo)
  },
  apply: (stage, { words }) => {
    const { isSlow, node } = setSpeed(stage, words)
    node.isApplySlow = isSlow
    if (!isSlow) EngineCluster.applied(stage.cluster, node, node.state.handed)
  },
  applied: (stage, { words: [id, index] }) =>
    EngineCluster.applied(stage.cluster, liveNode(stage, id), Notation.parseNumber(index)),
  machine,
  snapshots,
  taken: (stage, { words: [id] }) => EngineCluster.taken(stage.cluster, liveNode(stage, id)),
  untaken: (stage, { words: [id] }) => EngineCluster.untaken(stage.cluster, liveNode(stage, id))
}

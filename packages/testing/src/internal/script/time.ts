/** Commands of a script that let time pass. */
import { Engine, Log, Membership } from "effect-raft/engine"
import * as EngineCluster from "../../EngineCluster.ts"
import * as Healing from "../engineCluster/healing.ts"
import { type Commands, liveNode, type Stage } from "./context.ts"
import { deliverAll, maxRounds } from "./network.ts"
import * as Notation from "./notation.ts"

/** A cluster that needs more messages than this does not come to a joint membership. */
const maxMessages = 10_000

/** The next timer that expires. */
const nextTimer = ({ cluster }: Stage): { readonly node: EngineCluster.Node; readonly at: number } | undefined =>
  [...cluster.nodes.values()].filter(({ isUp }) => isUp)
    .map((node) => ({ node, at: Engine.deadline(node.state) }))
    .reduce<{ node: EngineCluster.Node; at: number } | undefined>(
      (soonest, each) => (soonest === undefined || each.at < soonest.at ? each : soonest),
      undefined
    )

/** Lets time pass and fires the timers that expire. Calls `between` whenever the time stands still. */
const pass = (stage: Stage, milliseconds: number, between: () => void): void => {
  const { cluster } = stage
  const end = cluster.now + milliseconds
  between()
  let fired = 0
  for (let due = nextTimer(stage); due !== undefined && due.at <= end; due = nextTimer(stage)) {
    if (++fired > maxRounds) throw new Error(`${due.node.id} wants to be woken again and again`)
    cluster.now = Math.max(cluster.now, due.at)
    EngineCluster.timer(cluster, due.node)
    between()
  }
  cluster.now = end
}

/** Prints only outcomes, and the states of the nodes afterwards. */
const quietly = (stage: Stage, act: () => void): void => {
  const nodes = [...stage.cluster.nodes.values()]
  const before = nodes.map(stage.describe)
  stage.isQuiet = true
  try {
    act()
  } finally {
    stage.isQuiet = false
  }
  for (const [place, node] of nodes.entries()) {
    const after = stage.describe(node)
    if (before[place] !== after) stage.print(`${before[place]} ⇨ ${after}`)
  }
}

/**
 * Delivers messages until a leader has a joint membership in its log. The messages with it are still in flight then.
 */
const deliverUntilJoint = ({ cluster }: Stage, leader: EngineCluster.Node): void => {
  for (let count = 0; !Membership.isJoint(Log.membership(leader.state.log)); count++) {
    const [first] = cluster.flights
    if (first === undefined || count > maxMessages) throw new Error(`${leader.id} does not come to a joint membership`)
    EngineCluster.deliver(cluster, first.to, [first])
  }
}

/** Commands that let time pass. */
export const time: Commands = {
  timeout: (stage, { words: [id] }) => {
    const waiting = liveNode(stage, id)
    stage.cluster.now = Math.max(stage.cluster.now, Engine.deadline(waiting.state))
    EngineCluster.timer(stage.cluster, waiting)
  },
  tick: (stage, { words: [id, milliseconds] }) => {
    stage.cluster.now += Notation.parseTime(milliseconds)
    EngineCluster.timer(stage.cluster, liveNode(stage, id))
  },
  wait: (stage, { words: [milliseconds] }) => pass(stage, Notation.parseTime(milliseconds), () => {}),
  settle: (stage) => quietly(stage, () => deliverAll(stage)),
  run: (stage, { words: [milliseconds] }) =>
    quietly(stage, () => pass(stage, Notation.parseTime(milliseconds), () => deliverAll(stage))),
  joint: (stage, { words: [id] }) => quietly(stage, () => deliverUntilJoint(stage, liveNode(stage, id))),
  recover: (stage) => quietly(stage, () => Healing.checkRecovery(stage.cluster, [...stage.cluster.nodes.values()]))
}

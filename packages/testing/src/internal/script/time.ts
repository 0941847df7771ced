/** Script commands that advance time. */
import { Engine, Log, Membership } from "effect-raft/engine"
import * as EngineCluster from "../../EngineCluster.ts"
import * as Healing from "../engineCluster/healing.ts"
import { type Commands, liveNode, type Stage } from "./context.ts"
import { deliverAll, maxRounds } from "./network.ts"
import * as Notation from "./notation.ts"

/** The number of messages after which `joint` fails. */
const maxMessages = 10_000

/** Returns the next timer to expire. */
const nextTimer = ({ cluster }: Stage): { readonly node: EngineCluster.Node; readonly at: number } | undefined =>
  [...cluster.nodes.values()].filter(({ isUp }) => isUp)
    .map((node) => ({ node, at: Engine.deadline(node.state) }))
    .reduce<{ node: EngineCluster.Node; at: number } | undefined>(
      (soonest, each) => (soonest === undefined || each.at < soonest.at ? each : soonest),
      undefined
    )

/** Advances time and fires the timers that expire. Calls `between` at the start and after each timer. */
const advance = (context: Stage, milliseconds: number, between: () => void): void => {
  const { cluster } = context
  const end = cluster.now + milliseconds
  between()
  let fired = 0
  for (let due = nextTimer(context); due !== undefined && due.at <= end; due = nextTimer(context)) {
    if (++fired > maxRounds) throw new Error(`the timer of ${due.node.id} fires endlessly`)
    cluster.now = Math.max(cluster.now, due.at)
    EngineCluster.timer(cluster, due.node)
    between()
  }
  cluster.now = end
}

/** Runs `act`, printing only outcomes and the resulting node states. */
const quietly = (context: Stage, act: () => void): void => {
  const nodes = [...context.cluster.nodes.values()]
  const before = nodes.map(context.describe)
  context.isQuiet = true
  try {
    act()
  } finally {
    context.isQuiet = false
  }
  for (const [index, node] of nodes.entries()) {
    const after = context.describe(node)
    if (before[index] !== after) context.print(`${before[index]} ⇨ ${after}`)
  }
}

/**
 * Delivers messages until the leader has a joint configuration in its log. The messages that replicate that entry stay
 * in flight.
 */
const deliverUntilJoint = ({ cluster }: Stage, leader: EngineCluster.Node): void => {
  for (let count = 0; !Membership.isJoint(Log.membership(leader.state.log)); count++) {
    const [first] = cluster.flights
    if (first === undefined || count > maxMessages) throw new Error(`${leader.id} does not reach a joint configuration`)
    EngineCluster.deliver(cluster, first.to, [first])
  }
}

/** Commands that advance time. */
export const time: Commands = {
  timeout: (context, { words: [id] }) => {
    const waiting = liveNode(context, id)
    context.cluster.now = Math.max(context.cluster.now, Engine.deadline(waiting.state))
    EngineCluster.timer(context.cluster, waiting)
  },
  tick: (context, { words: [id, milliseconds] }) => {
    context.cluster.now += Notation.parseTime(milliseconds)
    EngineCluster.timer(context.cluster, liveNode(context, id))
  },
  wait: (context, { words: [milliseconds] }) => advance(context, Notation.parseTime(milliseconds), () => {}),
  settle: (context) => quietly(context, () => deliverAll(context)),
  run: (context, { words: [milliseconds] }) =>
    quietly(context, () => advance(context, Notation.parseTime(milliseconds), () => deliverAll(context))),
  joint: (context, { words: [id] }) => quietly(context, () => deliverUntilJoint(context, liveNode(context, id))),
  recover: (context, { words: [, ...lost] }) => quietly(context, () => Healing.checkSurvivors(context.cluster, lost))
}

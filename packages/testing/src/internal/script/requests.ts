/** Script commands that send client and operator requests to a node. */
import { Describe } from "effect-raft/engine"
import * as EngineCluster from "../../EngineCluster.ts"
import * as Requests from "../engineCluster/requests.ts"
import { type Command, type Commands, liveNode, nodeNamed } from "./context.ts"
import * as Notation from "./notation.ts"

/** Prints the disaster recovery plan for these survivors, and the entries that may be lost. */
const plan: Command = (context, { words }) => {
  const planned = Requests.plan(words.map((id) => nodeNamed(context, id)))
  context.plan = typeof planned === "string" ? undefined : planned
  if (typeof planned === "string") return context.print(`no plan: ${planned}`)
  const { committed, last, leader, lost, mayLose, membership, term, undecided } = planned
  context.print(`${leader} leads ${Describe.members(membership)} from term ${term} on; ${lost.join(",")} are given up`)
  context.print(`up to ${committed} is committed; ${undecided} more up to ${Describe.position(last)} will be`)
  if (mayLose) context.print("what was acknowledged may be lost")
}

const force: Command = (context, { words: [id] }) => {
  if (context.plan === undefined) throw new Error("no recovery plan: run `plan` first")
  EngineCluster.take(context.cluster, liveNode(context, id), [Requests.force(context.cluster, context.plan)])
}

/** Commands that send a request to a node. */
export const requests: Commands = {
  propose: (context, { options, words: [id, ...rest] }) => {
    const node = liveNode(context, id)
    const bytes = Notation.parseNumber(options.get("bytes") ?? "0")
    const count = rest.find((word) => word !== "forwarded") ?? "1"
    const create = rest.includes("forwarded") ? Requests.forwarded : Requests.proposal
    const proposal = create(context.cluster, node, Notation.parseNumber(count), bytes)
    EngineCluster.take(context.cluster, node, [proposal])
  },
  read: (context, { options, words: [id, ...mode] }) => {
    if (mode.length > 0 && mode.join(" ") !== "by lease") throw new Error(`unknown read mode "${mode.join(" ")}"`)
    const handle = options.get("as")
    const read = Requests.read(
      context.cluster,
      mode.length > 0,
      handle === undefined ? handle : Notation.parseNumber(handle)
    )
    EngineCluster.take(context.cluster, liveNode(context, id), [read])
  },
  change: (context, { options, words: [id, ...words] }) => {
    const expected = options.get("expected")
    const input = Requests.change(
      context.cluster,
      Notation.parseChange(words, options),
      expected === undefined ? undefined : Notation.parseNumber(expected),
      options.get("health") === "ignored"
    )
    EngineCluster.take(context.cluster, liveNode(context, id), [input])
  },
  transfer: (context, { words: [id, , to = "", , within = "1000"] }) => {
    const input = Requests.transfer(context.cluster, to, Notation.parseTime(within))
    EngineCluster.take(context.cluster, liveNode(context, id), [input])
  },
  abort: (context, { words: [id] }) =>
    EngineCluster.take(context.cluster, liveNode(context, id), [{ _tag: "AbortTransfer", now: context.cluster.now }]),
  snapshot: (context, { words: [id] }) =>
    EngineCluster.take(context.cluster, liveNode(context, id), [Requests.snapshot(context.cluster)]),
  plan,
  force
}

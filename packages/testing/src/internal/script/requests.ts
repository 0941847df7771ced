/** Commands of a script that ask a node for something, as clients and operators do. */
import { Describe } from "effect-raft/engine"
import * as EngineCluster from "../../EngineCluster.ts"
import * as Requests from "../engineCluster/requests.ts"
import { type Command, type Commands, liveNode, nodeNamed } from "./context.ts"
import * as Notation from "./notation.ts"

/** Prints how these survivors could go on without the other nodes, and what this may lose. */
const plan: Command = (stage, { words }) => {
  const planned = Requests.plan(words.map((id) => nodeNamed(stage, id)))
  stage.plan = typeof planned === "string" ? undefined : planned
  if (typeof planned === "string") return stage.print(`no plan: ${planned}`)
  const { committed, last, leader, lost, mayLose, membership, term, undecided } = planned
  stage.print(`${leader} leads ${Describe.members(membership)} from term ${term} on; ${lost.join(",")} are given up`)
  stage.print(`up to ${committed} is committed; ${undecided} more up to ${Describe.position(last)} will be`)
  if (mayLose) stage.print("what was acknowledged may be lost")
}

const force: Command = (stage, { words: [id] }) => {
  if (stage.plan === undefined) throw new Error("there is no plan")
  EngineCluster.take(stage.cluster, liveNode(stage, id), [Requests.force(stage.cluster, stage.plan)])
}

/** Commands that ask a node for something. */
export const requests: Commands = {
  propose: (stage, { options, words: [id, count = "1"] }) => {
    const asked = liveNode(stage, id)
    const bytes = Notation.parseNumber(options.get("bytes") ?? "0")
    const proposal = Requests.proposal(stage.cluster, asked, Notation.parseNumber(count), bytes)
    EngineCluster.take(stage.cluster, asked, [proposal])
  },
  read: (stage, { options, words: [id, ...how] }) => {
    if (how.length > 0 && how.join(" ") !== "by lease") throw new Error(`"${how.join(" ")}" is no way to read`)
    const handle = options.get("as")
    const read = Requests.read(
      stage.cluster,
      how.length > 0,
      handle === undefined ? handle : Notation.parseNumber(handle)
    )
    EngineCluster.take(stage.cluster, liveNode(stage, id), [read])
  },
  change: (stage, { options, words: [id, ...words] }) => {
    const expected = options.get("expected")
    const input = Requests.change(
      stage.cluster,
      Notation.parseChange(words, options),
      expected === undefined ? undefined : Notation.parseNumber(expected),
      options.get("health") === "ignored"
    )
    EngineCluster.take(stage.cluster, liveNode(stage, id), [input])
  },
  transfer: (stage, { words: [id, , to = "", , within = "1000"] }) => {
    const input = Requests.transfer(stage.cluster, to, Notation.parseTime(within))
    EngineCluster.take(stage.cluster, liveNode(stage, id), [input])
  },
  abort: (stage, { words: [id] }) =>
    EngineCluster.take(stage.cluster, liveNode(stage, id), [{ _tag: "AbortTransfer", now: stage.cluster.now }]),
  snapshot: (stage, { words: [id] }) =>
    EngineCluster.take(stage.cluster, liveNode(stage, id), [Requests.snapshot(stage.cluster)]),
  plan,
  force
}

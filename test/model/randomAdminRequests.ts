/**
 * Random operator requests for random walks: membership changes and leadership transfers.
 *
 * Some requests are invalid: they go to followers, repeat the current membership, or transfer leadership to a node that
 * is down. None of them may lose committed entries or prevent recovery.
 */
import * as EngineCluster from "@effect-raft/testing/EngineCluster"
import { Chance, Log, type Membership } from "effect-raft/engine"
import * as Requests from "../../packages/testing/src/internal/engineCluster/requests.ts"

/** The state of the random generator. */
export interface Chooser {
  seed: Chance.Seed
}

/** Generates an integer in [0, below). */
export const randomBelow = (rng: Chooser, below: number): number => {
  const [value, seed] = Chance.between(rng.seed, 0, below)
  rng.seed = seed
  return value
}

/** Picks a random element, or undefined from an empty list. */
export const oneOf = <A>(rng: Chooser, options: ReadonlyArray<A>): A | undefined =>
  options[randomBelow(rng, options.length)]

/** Generates a membership change, which is usually valid. */
const anyChange = (rng: Chooser, all: ReadonlyArray<Membership.Member>): Membership.Change => {
  const member = oneOf(rng, all) ?? { id: "", address: "" }
  const { id } = member
  switch (randomBelow(rng, 6)) {
    case 0:
      return { _tag: "AddVoter", member }
    case 1:
      return { _tag: "AddLearner", member }
    case 2:
      return { _tag: "Promote", id }
    case 3:
      return { _tag: "Demote", id }
    case 4:
      return { _tag: "Remove", id }
    default: {
      const members = all.filter(() => randomBelow(rng, 3) > 0)
      const voters = members.filter(() => randomBelow(rng, 4) > 0).map((each) => each.id)
      return { _tag: "Replace", voters, members }
    }
  }
}

/** Sends a random operator request to a node, usually the leader. */
export const send = (
  rng: Chooser,
  cluster: EngineCluster.Cluster,
  nodes: ReadonlyArray<EngineCluster.Node>,
  members: ReadonlyArray<Membership.Member>
): void => {
  const leaders = nodes.filter(({ isUp, state }) => isUp && state.role._tag === "Leader")
  const target = oneOf(rng, randomBelow(rng, 20) === 0 ? nodes : leaders)
  if (target === undefined || !target.isUp) return
  if (randomBelow(rng, 12) === 0) {
    return EngineCluster.take(cluster, target, [{ _tag: "AbortTransfer", now: cluster.now }])
  }
  if (randomBelow(rng, 5) === 0) {
    // Never transfer to a node with priority 0. As leader it could end up with the only up-to-date log. If it then
    // stepped down, no other node could win an election, and a node with priority 0 never starts an election.
    const to = oneOf(rng, members.filter(({ priority }) => priority !== 0))?.id ?? target.id
    return EngineCluster.take(cluster, target, [Requests.transfer(cluster, to, 50 + randomBelow(rng, 600))])
  }
  const change = anyChange(rng, members)
  const seen = Log.membershipIndex(target.state.log)
  const expected = randomBelow(rng, 4) === 0 ? seen - randomBelow(rng, 2) : undefined
  EngineCluster.take(cluster, target, [Requests.change(cluster, change, expected)])
}

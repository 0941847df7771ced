/**
 * An operator outside of the cluster, who changes the description of members again and again. Each change has a mark of
 * its own. So the members show a change of which the operator was told that it did not happen.
 */
import * as Operator from "effect-raft/Operator"
import { Transport } from "effect-raft/Transport"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Struct from "effect/Struct"
import type { SimulatedCluster } from "./simulatedCluster.ts"

/** How long operators wait for a node: some give up on one that is only restarted. In milliseconds. */
const patiences = [1000, 3000]

/** After these errors a change has not happened and will not. */
const definite = new Set(["NotLeader", "Unreachable"])

/** Works until `isOver`, and then until a node answers once more. */
export const run = Effect.fnUntraced(
  function*<Self>(arena: SimulatedCluster<Self>, name: string, isOver: () => boolean) {
    const { cluster, ids, network } = arena
    const members = ids.map((id) => ({ id, address: id }))
    const patience = patiences[yield* Random.nextIntBetween(0, 1)]
    const operator = yield* Operator.connect({ cluster, members, patience, requestTimeout: 8000 }).pipe(
      Effect.provideService(Transport, Transport.of({ join: network.join }))
    )
    const ask = Effect.gen(function*() {
      const known = yield* operator.members
      const node = operator.node(known[yield* Random.nextIntBetween(0, known.length - 1)]?.id ?? "")
      const { commit, leader, members, membershipIndex } = yield* node.status
      arena.answered.add(name)
      const voters = members.flatMap(({ id, role }) => role === "voter" ? [id] : [])
      if (voters.length < members.length || membershipIndex > commit) return
      const mark = `${arena.marks++}`
      const [first, ...others] = members.map(Struct.omit(["role"]))
      if (first === undefined) return
      const marked = [{ ...first, metadata: { ...first.metadata, mark } }, ...others]
      const leading = leader === undefined ? node : operator.node(leader)
      yield* Effect.catch(
        leading.changeMembership({ _tag: "Replace", members: marked, voters }, { expected: membershipIndex }),
        ({ _tag }) => Effect.sync(() => definite.has(_tag) && arena.refused.add(mark))
      )
    })
    let isAnswered = false
    while (cluster === arena.cluster && !(isOver() && isAnswered)) {
      isAnswered = (yield* Effect.option(ask))._tag === "Some"
      yield* Effect.sleep(yield* Random.nextIntBetween(100, 1000))
    }
  },
  Effect.scoped
)

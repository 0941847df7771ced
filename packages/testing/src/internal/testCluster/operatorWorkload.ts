/**
 * A remote operator that repeatedly updates member metadata. Each change has a unique marker, so the test can detect a
 * committed change that was reported as rejected.
 */
import * as Operator from "effect-raft/Operator"
import { Transport } from "effect-raft/Transport"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Struct from "effect/Struct"
import type { SimulatedCluster } from "./simulatedCluster.ts"

/** Operator timeouts in milliseconds. The shorter one can expire while a node restarts. */
const timeouts = [1000, 3000]

/** The errors that mean that a change did not happen and will not. */
const definiteErrors = new Set(["NotLeader", "Unreachable"])

/** Runs until `isDone`, and then until one more request succeeds. */
export const run = Effect.fnUntraced(
  function*<Self>(simulated: SimulatedCluster<Self>, name: string, isDone: () => boolean) {
    const { cluster, ids, network } = simulated
    const members = ids.map((id) => ({ id, address: id }))
    const timeout = timeouts[yield* Random.nextIntBetween(0, 1)]
    const operator = yield* Operator.connect({ cluster, members, responseTimeout: timeout, requestTimeout: 8000 }).pipe(
      Effect.provideService(Transport, Transport.of({ join: network.join }))
    )
    const update = Effect.gen(function*() {
      const known = yield* operator.members
      const node = operator.node(known[yield* Random.nextIntBetween(0, known.length - 1)]?.id ?? "")
      const { commit, leader, members, membershipIndex } = yield* node.status
      simulated.answered.add(name)
      const voters = members.flatMap(({ id, role }) => role === "voter" ? [id] : [])
      if (voters.length < members.length || membershipIndex > commit) return
      const mark = `${simulated.marks++}`
      const [first, ...others] = members.map(Struct.omit(["role"]))
      if (first === undefined) return
      const marked = [{ ...first, metadata: { ...first.metadata, mark } }, ...others]
      const leading = leader === undefined ? node : operator.node(leader)
      yield* Effect.catch(
        leading.changeMembership({ _tag: "Replace", members: marked, voters }, { expected: membershipIndex }),
        ({ _tag }) => Effect.sync(() => definiteErrors.has(_tag) && simulated.rejected.add(mark))
      )
    })
    let hasSucceeded = false
    while (cluster === simulated.cluster && !(isDone() && hasSucceeded)) {
      hasSucceeded = (yield* Effect.option(update))._tag === "Some"
      yield* Effect.sleep(yield* Random.nextIntBetween(100, 1000))
    }
  },
  Effect.scoped
)

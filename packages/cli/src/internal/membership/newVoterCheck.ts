/** Checks that a new voter can apply the log. Promotion requires only that the node has stored the log. */
import type { LogPosition } from "effect-raft/engine"
import * as Effect from "effect/Effect"
import type { Cluster } from "../connection/connect.ts"
import * as FindLeader from "../connection/findLeader.ts"
import * as PollNodes from "../connection/pollNodes.ts"
import * as BlockedMembers from "../diagnostics/blockedMembers.ts"
import { Failure } from "../terminal/failure.ts"
import * as Output from "../terminal/output.ts"

/** A long replay can take minutes, so after this timeout the check ends with a warning. */
const timeout = "5 seconds"

/** Waits until the node has applied `index` or is blocked. Returns why it is blocked, or null. */
const awaitApplied = Effect.fnUntraced(function*(cluster: Cluster, id: string, index: LogPosition.Index) {
  // The search gives the CLI the new member's address. It may find no leader if the leader was just replaced.
  yield* Effect.ignore(FindLeader.find(cluster))
  const node = cluster.operator.node(id)
  while (true) {
    const applied = PollNodes.appliedBy(yield* node.status)
    const reason = BlockedMembers.reasonOf(yield* node.explain())
    if (reason !== null || applied >= index) return reason
    yield* Effect.sleep("100 millis")
  }
})

/** Prints `result`, or fails with it if the member is blocked. `index` is the entry that changed the membership. */
export const report = Effect.fnUntraced(function*(
  cluster: Cluster,
  id: string,
  index: LogPosition.Index,
  result: string,
  json: boolean
) {
  const unconfirmed = `Could not confirm that ${id} has applied the log. Run \`effect-raft wait ${id}\` to check.`
  const reason = yield* awaitApplied(cluster, id, index).pipe(
    Effect.timeout(timeout),
    Effect.catch(() => Effect.as(Output.complain(unconfirmed), null))
  )
  if (reason === null) return yield* Output.print(json, result, { index })
  return yield* new Failure({
    code: 1,
    sentence: `${result} However, ${id} cannot serve requests: ${reason}`
  })
})

/** Finds nodes that a recovery plan omits, although they may have writes that the plan would lose. */
import { type LastResort, LogPosition } from "effect-raft/engine"
import * as Effect from "effect/Effect"
import type { Cluster } from "../connection/connect.ts"
import type { PollNodes } from "../connection/pollNodes.ts"
import { nothingChanged } from "../terminal/failure.ts"

/** Fails if a reachable non-member has a later log. Returns a warning for each peer that could not be polled. */
export const check = Effect.fnUntraced(function*(
  { operator }: Pick<Cluster, "operator">,
  { responses, unreachable }: PollNodes,
  plan: LastResort.Plan
) {
  const unlisted = new Set<string>()
  for (const id of responses.keys()) {
    if (plan.survivors.includes(id)) {
      // A lagging survivor may not know a newer member, but that member still connects to it.
      const peers = yield* Effect.orElseSucceed(operator.node(id).peers, () => [])
      for (const peer of peers) if (!responses.has(peer.id) && !unreachable.has(peer.id)) unlisted.add(peer.id)
      continue
    }
    const summary = yield* Effect.orElseSucceed(operator.node(id).summary, () => undefined)
    if (summary === undefined || LogPosition.isUpToDate(plan.last, summary.last)) continue
    return yield* nothingChanged(
      `${id} is not a member, but its log is more up to date than every survivor's. To keep its writes, run `
        + `\`effect-raft snapshot ${id}\`, then \`effect-raft doctor --sources\` on its data directory. `
        + "Run the command of the best source other than the log, and restore the result. Check that source's last entry: "
        + `the log ends at entry ${summary.last.index}. `
        + `To recover without them, stop ${id} and run the command again`
    )
  }
  return [...unlisted].map((id) =>
    `WARNING: this plan ignores ${id}, which has connected to a survivor and may have later writes. `
    + `Unless ${id} was removed or lost, add it to --nodes and run the command again.`
  )
})

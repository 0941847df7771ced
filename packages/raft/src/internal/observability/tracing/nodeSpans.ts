/** Tracing spans for infrequent work: admin requests, and root spans for elections, snapshots and restores. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Tracer from "effect/Tracer"
import { isLeader, type State } from "../../../engine/data/State.ts"
import type { SnapshotSpans } from "../../driver/snapshots/saveAndRestore.ts"
import { type Call, during, isRecorded } from "./callSpans.ts"

export interface NodeSpans extends SnapshotSpans {
  readonly ofRequest: <A, E>(
    name: "changeMembership" | "transfer",
    more: Call["attributes"],
    make: () => Effect.Effect<A, E>
  ) => Effect.Effect<A, E>
  /** Must be called when the node's role changes. */
  readonly onChange: (before: State, after: State) => void
}

const isCampaigning = ({ role }: State): boolean => role._tag === "PreCandidate" || role._tag === "Candidate"

/** Creates a node's spans. If an election is in progress when the scope closes, its span ends as interrupted. */
export const make = Effect.fnUntraced(function*(attributes: Call["attributes"]) {
  const context = yield* Effect.context<never>()
  const clock = yield* Clock.Clock
  const isTracing = isRecorded(Context.get(context, Tracer.Tracer))
  const run = Effect.runSyncWith(context)
  /** The current election's span, which covers several loop iterations. */
  let election: Tracer.Span | undefined

  const endElection = (exit: Exit.Exit<void>): void => {
    election?.end(clock.currentTimeNanosUnsafe(), exit)
    election = undefined
  }
  yield* Effect.addFinalizer(() => Effect.sync(() => endElection(Exit.interrupt())))

  const spans: NodeSpans = {
    ofRequest: (name, more, make) =>
      during({ name: `Raft.${name}`, kind: "internal", attributes: { ...attributes, ...more } }, make),
    ofSnapshot: (work, index, effect) => {
      const call: Call = { name: `Raft.${work}`, kind: "internal", attributes: { ...attributes, "raft.index": index } }
      return during({ ...call, root: true }, () => effect)
    },
    onChange: (before, after) => {
      if (isCampaigning(after)) {
        if (isTracing && !isCampaigning(before)) {
          election = run(Effect.makeSpan("Raft.election", { root: true, attributes }))
        }
        return
      }
      election?.attribute("raft.term", after.term)
      election?.attribute("raft.won", isLeader(after))
      endElection(Exit.void)
    }
  }
  return spans
})

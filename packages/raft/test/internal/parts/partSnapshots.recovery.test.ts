/** A node whose own snapshot contains commands that a disaster recovery on another node has dropped. */
import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { LastResort } from "effect-raft/engine"
import { TestClock } from "effect/testing"
import { member, seeded } from "../../TestNodes.ts"
import * as MixedCluster from "./MixedCluster.ts"

const { run } = MixedCluster

it.effect.each(["none", "before", "after"].flatMap((snapshot) => [3, 40].map((later) => ({ snapshot, later }))))(
  "stops when it is added again, although it has compacted the conflicting entries (%j)",
  ({ later, snapshot }) =>
    seeded(Effect.gen(function*() {
      const { followers: [lagging, other], leader, start, stop } = yield* MixedCluster.make({
        config: { entriesKept: 1 },
        node: MixedCluster.mixed({ cannotCompare: true })
      })
      yield* run(leader.words.propose("kept"))
      yield* TestClock.adjust(500)
      if (snapshot === "before") yield* run(lagging!.raft.snapshot)
      yield* stop(lagging!.id)
      yield* run(Effect.replicateEffect(leader.words.propose("dropped"), 20))
      yield* run(leader.raft.snapshot)
      for (const { id } of [leader, other!]) yield* stop(id)

      const { raft, words } = yield* start(lagging!.id)
      yield* TestClock.adjust(3000)
      const plan = LastResort.plan([yield* raft.summary])
      yield* run(raft.forceMembership(typeof plan === "string" ? assert.fail(plan) : plan))
      yield* run(Effect.replicateEffect(words.propose("later"), later))
      if (snapshot === "after") yield* run(raft.snapshot)

      const returned = yield* start(leader.id)
      yield* TestClock.adjust(100)
      yield* run(raft.addLearner(member(leader.id)))
      yield* TestClock.adjust(2000)
      const read = yield* Effect.exit(run(returned.words.read(undefined)))
      // A snapshot beyond the conflicting entries replaces them.
      if (snapshot === "after" && later === 40) assert.deepStrictEqual(yield* read, yield* run(words.read(undefined)))
      else assert.match(String(read), /contradicts what is committed.*add a node with a new ID/)
    })).pipe(Effect.provide(Logger.layer([])))
)

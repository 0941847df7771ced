/** The snapshot schedule that a node chooses for its state machine. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Stream } from "effect"
import { Raft, Replicated, StateMachine } from "effect-raft"
import { TestClock } from "effect/testing"
import { seeded } from "../../../../../test/fixtures/TestNodes.ts"
import * as Bank from "../disk/Bank.ts"
import * as FakePart from "../parts/FakePart.ts"
import * as MixedCluster from "../parts/MixedCluster.ts"

const { run } = MixedCluster
const stateBytes = 2 * 1024 * 1024

/** Each command adds a twentieth of the state's size to the log. */
const command = "x".repeat(stateBytes / 20)

const custom = (isVolatile: boolean): MixedCluster.NodeOf => (_, options) => {
  const machine = Bank.machineOf(new Bank.BankDisk(), { isVolatile })
  const snapshot = Effect.succeed(Stream.succeed(new Uint8Array(stateBytes)))
  return Layer.provide(Raft.layer(options), Layer.succeed(StateMachine.StateMachine, { ...machine, snapshot }))
}

const withPart = (isVolatile: boolean): MixedCluster.NodeOf => (disk, options) =>
  Replicated.node([FakePart.make(FakePart.Words, disk, { isVolatile }), MixedCluster.counter()], options)

it.effect.each(
  [
    ["a custom machine in memory", "a quarter", custom(true), false],
    ["a custom machine on disk", "all", custom(false), false],
    ["a service and a part in memory", "a quarter", withPart(true), true],
    ["a service and a part on disk", "all", withPart(false), true]
  ] as const
)(
  "%s takes a snapshot when the log has grown by %s of the last one's size",
  ([, share, node, hasPart]) =>
    seeded(Effect.gen(function*() {
      const { leader } = yield* MixedCluster.make({ ids: ["n1"], node, config: { snapshotEntries: 2 } })
      const { raft } = leader
      const write = Effect.andThen(
        run(hasPart ? leader.words.propose(command) : raft.propose(command)),
        TestClock.adjust(1)
      )
      yield* Effect.replicateEffect(write, 20)
      const first = yield* run(raft.snapshot)
      let commands = 0
      for (; commands < 30 && (yield* raft.status).snapshot === first; commands++) yield* write
      assert.closeTo(commands, share === "all" ? 21 : 6, 1)
    }))
)

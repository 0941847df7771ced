/** Tests that a new cluster elects its first leader on a high-latency network, with the default timeouts. */
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger } from "effect"
import { MemoryNetwork, MemoryStorage, Raft, StateMachine } from "effect-raft"
import { QuorumBootstrap } from "effect-raft/shared/QuorumBootstrap"
import { Transport } from "effect-raft/Transport"
import { elapse, seeded } from "../../../../test/fixtures/TestNodes.ts"

const machine = StateMachine.make({
  apply: () => undefined,
  read: () => undefined,
  snapshot: () => Uint8Array.of(1),
  restore: () => undefined
})

const members = ["n1", "n2", "n3"].map((id) => ({ id, address: id }))

const cases = [20, 50, 100, 200].flatMap((delay) => [3, 2].map((running) => ({ delay, running })))

it.effect.each(cases)(
  "$running of 3 initial members elect a leader with a one-way delay of $delay ms",
  ({ delay, running }) =>
    Effect.gen(function*() {
      const network = MemoryNetwork.make()
      yield* network.change({ delay: [delay, delay] })
      const nodes = yield* Effect.forEach(members.slice(0, running), ({ id }) =>
        Layer.build(
          Raft.layer({ id, bootstrap: { members } }).pipe(
            Layer.provide(Layer.succeed(StateMachine.StateMachine, machine)),
            Layer.provide(Layer.succeed(QuorumBootstrap, running < members.length)),
            Layer.provide(MemoryStorage.layerDisk(MemoryStorage.makeDisk())),
            Layer.provide(Layer.succeed(Transport, Transport.of({ join: network.join })))
          )
        ).pipe(Effect.map(Context.get(Raft.Raft))))
      yield* elapse(Effect.sleep(10_000), 10_000)
      const statuses = yield* Effect.forEach(nodes, ({ status }) => status)
      assert.isDefined(statuses[0]?.leader)
      assert.strictEqual(new Set(statuses.map(({ leader }) => leader)).size, 1)
      assert.isAtMost(statuses[0]!.term, 5)
    }).pipe(seeded, Effect.provide(Logger.layer([])))
)

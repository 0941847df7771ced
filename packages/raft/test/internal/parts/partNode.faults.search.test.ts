/** A typed service, a slow part on its own disk and a part in memory stay linearizable together under all faults. */
import * as Nemesis from "@effect-raft/testing/Nemesis"
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Random } from "effect"
import type * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import * as Seeds from "../../../../../test/fixtures/Seeds.ts"
import * as FakePart from "./FakePart.ts"
import { Counter, counter } from "./MixedCluster.ts"

const machines = ["counter", "words", "names"] as const

interface Action {
  readonly machine: typeof machines[number]
  readonly isWrite: boolean
}

/** A write increments the count of a state machine and returns it. A read returns it. */
class Counts extends Context.Service<Counts, (action: Action) => Effect.Effect<number, Replicated.RequestError>>()(
  "test/Counts"
) {}

const counts = Layer.effect(
  Counts,
  Effect.gen(function*() {
    const clients = { counter: yield* Counter, words: yield* FakePart.Words, names: yield* FakePart.Names }
    return Effect.fnUntraced(function*({ isWrite, machine }: Action) {
      if (machine === "counter") return yield* isWrite ? clients.counter.Add({ amount: 1 }) : clients.counter.Total()
      const { propose, read } = clients[machine]
      const delay = machine === "words" ? yield* Random.nextIntBetween(0, 120) : 0
      const result = yield* isWrite ? propose(delay > 40 ? `slow ${delay}` : "a") : read(undefined)
      return Array.isArray(result) ? result.length : Number(result)
    })
  })
)

const simulate = (seed: number, kinds: ReadonlyArray<Nemesis.Fault>) => {
  const disks = new Map<string, { readonly disk: FakePart.FakeDisk; synced: FakePart.FakeDisk["content"] }>()
  const node = (options: Raft.Options) => {
    const found = disks.get(options.id) ?? { disk: new FakePart.FakeDisk(), synced: new FakePart.FakeDisk().content }
    disks.set(options.id, found)
    const { disk } = found
    // The disk is not fsynced, so every third start loses what the node has applied since the start before.
    if (disk.batches.length % 3 === 0 && found.synced.position.index > 0) disk.content = found.synced
    found.synced = structuredClone(disk.content)
    disk.snapshotDelay = 30
    const names = FakePart.make(FakePart.Names, new FakePart.FakeDisk(), { isVolatile: true })
    return Layer.provideMerge(counts, Replicated.node([FakePart.make(FakePart.Words, disk), counter(), names], options))
  }
  const report = TestCluster.run(
    {
      service: Counts,
      layer: Object.assign(node, { machine: counter().machine }),
      model: {
        initial: { counter: 0, words: 0, names: 0 },
        apply: (state, { isWrite, machine }: Action) => {
          const count = state[machine] + Number(isWrite)
          return [{ ...state, [machine]: count }, count]
        }
      },
      action: Effect.all({ machine: Random.choice(machines), isWrite: Random.nextBoolean }),
      perform: (perform, action) => perform(action)
    },
    { seed, kinds, faults: 12 }
  )
  return { report, disks: [...disks.values()].map(({ disk }) => disk) }
}

it.each(Seeds.several(3, 30))("a mixed cluster is linearizable under all faults (seed %i)", (seed) => {
  const { disks, report } = simulate(seed, Nemesis.all)
  assert.strictEqual(report.verdict, "good", report.why)
  assert.isAbove(report.operations.length, 100)
  assert.deepStrictEqual(disks.filter(({ discards }) => discards > 0), [])
})

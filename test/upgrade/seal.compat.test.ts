/** A cluster whose handlers edit rows in place and store invalid ones, from the last release without the seal. */
import { Rehearsal } from "@effect-raft/node"
import * as StateMachineTest from "@effect-raft/testing/StateMachineTest"
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { MemoryNetwork, Operator, Raft } from "effect-raft"
import { join } from "node:path"
import { temporaryDirectory } from "../fixtures/temporaryDirectory.ts"
import { importProgram } from "../released/Release.ts"
import { Ledger } from "./Ledger.ts"
import * as LedgerData from "./LedgerData.ts"

const released = await importProgram<{ Ledger: typeof Ledger }>("e80ff1f", join(import.meta.dirname, "Ledger.ts"))
const data = await importProgram<typeof LedgerData>(
  "e80ff1f",
  join(import.meta.dirname, "LedgerData.ts"),
  join(import.meta.dirname, "Ledger.ts")
)
const versions = { released: released.Ledger.layer, current: Ledger.layer }
const ids = ["n1", "n2", "n3"]

it.effect.each([false, true])("it upgrades, rolls back and finalizes with the same state (snapshots: %s)", (saves) => {
  const running = new Map<string, keyof typeof versions>()
  const layer = (options: Raft.Options) => versions[running.get(options.id) ?? "released"](options)
  return TestCluster.scenario(
    layer,
    Effect.fnUntraced(function*(cluster) {
      const ledger = cluster.leader.run
      const set = (name: string, amount: number) => ledger(Ledger.use(({ Set }) => Set({ name, amount })))
      const add = (name: string, amount: number) => ledger(Ledger.use(({ AddInPlace }) => AddInPlace({ name, amount })))
      const roll = Effect.fnUntraced(function*(version: keyof typeof versions, expected: string) {
        for (const id of ids) {
          if (saves && id !== "n1") yield* cluster.node(id).run(Raft.Raft.use((raft) => raft.snapshot))
          running.set(id, version)
          yield* Effect.all([cluster.node(id).stop, cluster.start(id), Effect.sleep("10 seconds")])
        }
        for (const id of ids) {
          assert.strictEqual(yield* cluster.node(id).run(Ledger.use(({ Show }) => Show())), expected, id)
          const { alarms = [] } = yield* cluster.node(id).run(Raft.Raft.use((raft) => raft.status))
          assert.deepStrictEqual(alarms.filter(({ kind }) => kind !== "command"), [])
        }
      })
      yield* Effect.all([set("ann", 10), set("bob", -50), add("ann", 5)])
      yield* roll("current", "bob -50,ann 15")
      yield* Effect.all([set("cay", -1), add("ann", -20)])
      yield* roll("released", "bob -50,ann -5,cay -1")
      yield* roll("current", "bob -50,ann -5,cay -1")

      const leader = yield* ledger(Raft.Raft.use((raft) => Effect.map(raft.status, ({ id }) => id)))
      yield* Effect.flatMap(
        Operator.connect({ members: ids.map((id) => ({ id, address: id })) }),
        (operator) => operator.node(leader).finalize
      ).pipe(
        Effect.provide(
          Layer.provide(MemoryNetwork.layerTransport, Layer.succeed(MemoryNetwork.MemoryNetwork, cluster.network))
        )
      )
      yield* Effect.sleep(1000)
      assert.include(String(yield* Effect.exit(add("ann", 1))), "changes its state in place")
      assert.include(String(yield* Effect.exit(set("ann", -2))), "fails a check")
      // The invalid rows block neither other rows nor their own correction.
      yield* Effect.all([set("dan", 7), set("bob", 0)])
      yield* roll("current", "ann -5,cay -1,bob 0,dan 7")
    })
  ).pipe(Effect.provide(Logger.layer([])))
})

it.live("a rehearsal of its data finds no problem", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    yield* Effect.promise(() => data.write(directory))
    assert.deepStrictEqual((yield* Rehearsal.run(Ledger.layer, Ledger.layer, { directory })).problems, [])
  }))

it.live("its recorded history replays without the seal", () =>
  Effect.gen(function*() {
    const old = yield* Effect.promise(data.record)
    assert.deepStrictEqual(old.answers, [`"bob -50,ann 20"`])
    const cases = StateMachineTest.cases({ ...LedgerData.subject, histories: { old } })
      .filter(([title]) => title.endsWith("recorded by old"))
    assert.lengthOf(cases, 2)
    for (const [, check] of cases) yield* Effect.provide(check, Logger.layer([]))
  }))

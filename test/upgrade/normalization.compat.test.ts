/** State normalization starts once all members support it, in a rolling upgrade from the last version without it. */
import * as TestCluster from "@effect-raft/testing/TestCluster"
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Layer } from "effect"
import { Raft, Replicated } from "effect-raft"
import { join } from "node:path"
import * as Logs from "../fixtures/Logs.ts"
import { importProgram, type Release } from "../released/Release.ts"
import { Bookings } from "./Bookings.ts"

const load = (release: Release) =>
  importProgram<{ Bookings: typeof Bookings }>(release, join(import.meta.dirname, "Bookings.ts"))

const versions = {
  older: (await load("0f91b06")).Bookings.layer,
  "0.5.0": (await load("159a3f6")).Bookings.layer,
  current: Bookings.layer,
  reversible: (options: Raft.Options) =>
    Layer.provide(Bookings.layer(options), Layer.succeed(Replicated.NormalizesStates, false))
}

const ids = ["n1", "n2", "n3"]

const operate = (cluster: TestCluster.ScenarioCluster<Bookings>, running: Map<string, keyof typeof versions>) => ({
  restart: Effect.fnUntraced(function*(id: string, version: keyof typeof versions) {
    yield* cluster.node(id).stop
    running.set(id, version)
    yield* cluster.start(id)
    yield* Effect.sleep("3 seconds")
  }),
  book: (name: string, row: number) =>
    Effect.andThen(cluster.node("n1").run(Bookings.use(({ Book }) => Book({ name, row }))), Effect.sleep("3 seconds")),
  show: (id: string) => cluster.node(id).run(Bookings.use(({ Show }) => Show())),
  snapshot: (id: string) => cluster.node(id).run(Raft.Raft.use((raft) => raft.snapshot)),
  status: (id: string) => cluster.node(id).run(Raft.Raft.use((raft) => raft.status))
})

const scenario = <E>(body: (cluster: ReturnType<typeof operate>) => Effect.Effect<void, E>) => {
  const running = new Map<string, keyof typeof versions>()
  const layer = (options: Raft.Options) => versions[running.get(options.id) ?? "older"](options)
  return Effect.runPromise(TestCluster.scenario(layer, (cluster) => body(operate(cluster, running))))
}

it("a mixed cluster applies the legacy rule without alarms, and the upgraded one normalizes without losing a key", () =>
  scenario(Effect.fnUntraced(function*({ book, restart, show, snapshot, status }) {
    yield* book("bartholomew", 1)
    yield* restart("n1", "current")
    yield* restart("n2", "current")
    yield* book("ann", 2)
    const legacy = JSON.stringify([{ name: "ann", row: 2 }, { bartholomew: 1, ann: 2 }])
    assert.deepStrictEqual(yield* Effect.forEach(ids, show), [legacy, legacy, legacy])

    // n2 loses the undeclared field here, as it would on the older version.
    yield* snapshot("n2")
    yield* restart("n2", "current")
    yield* restart("n3", "current")
    const normalized = JSON.stringify([{ row: 2 }, { bartholomew: 1, ann: 2 }])
    assert.deepStrictEqual(yield* Effect.forEach(ids, show), [normalized, normalized, normalized])

    yield* snapshot("n3")
    for (const id of ids) yield* restart(id, "current")
    yield* book("cay", 3)
    for (const id of ids) {
      assert.strictEqual(yield* show(id), JSON.stringify([{ row: 3 }, { bartholomew: 1, ann: 2, cay: 3 }]))
      assert.deepStrictEqual((yield* status(id)).alarms ?? [], [])
    }
  })))

it("a node that is rolled back after normalization started rejects queries and logs why", () => {
  const lines: Array<string> = []
  const logger = Logs.into(lines)
  const running = new Map<string, keyof typeof versions>(ids.map((id) => [id, "current"]))
  const layer = (options: Raft.Options) => Layer.provide(versions[running.get(options.id) ?? "older"](options), logger)
  return Effect.runPromise(TestCluster.scenario(
    layer,
    Effect.fnUntraced(function*(cluster) {
      const { book, restart, show } = operate(cluster, running)
      yield* book("ann", 1)
      yield* restart("n3", "older")
      assert.isTrue(Exit.isFailure(yield* Effect.exit(show("n3"))))
      assert.match(lines.join("\n"), /effect-raft\/normalized-states/)
      yield* restart("n3", "current")
      assert.strictEqual(yield* show("n3"), yield* show("n1"))
    }),
    { config: { featureLevel: 1 } }
  ))
})

it("with NormalizesStates set to false, the cluster disables normalization and can be rolled back", () =>
  scenario(Effect.fnUntraced(function*({ book, restart, show, snapshot }) {
    for (const id of ids) yield* restart(id, "current")
    yield* book("ann", 1)
    for (const id of ids) yield* restart(id, "reversible")
    for (const id of ids) yield* snapshot(id)
    yield* restart("n3", "older")
    yield* book("bob", 2)
    const legacy = JSON.stringify([{ name: "bob", row: 2 }, { ann: 1, bob: 2 }])
    assert.deepStrictEqual(yield* Effect.forEach(ids, show), [legacy, legacy, legacy])
  })))

it.each(["log", "snapshot"])(
  "a cluster goes from 0.5.0 to this version and back, node by node, from its %s",
  (source) =>
    scenario(Effect.fnUntraced(function*({ book, restart, show, snapshot, status }) {
      for (const id of ids) yield* restart(id, "0.5.0")
      const rows: Record<string, number> = {}
      for (const version of ["current", "0.5.0", "current"] as const) {
        for (const id of ids) {
          if (source === "snapshot") yield* snapshot(id)
          yield* restart(id, version)
          const row = Object.keys(rows).length
          rows[`r${row}`] = row
          yield* book(`r${row}`, row)
          for (const member of ids) {
            assert.strictEqual(yield* show(member), JSON.stringify([{ row }, rows]))
            assert.deepStrictEqual((yield* status(member)).alarms ?? [], [])
          }
        }
      }
    }))
)

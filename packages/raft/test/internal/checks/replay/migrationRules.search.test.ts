/** A migration that disagrees with the handlers stops the rollout, and a correct one stops nothing. */
import { TestCluster } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger, Schema } from "effect"
import { Migration, Raft, Replicated } from "effect-raft"
import { HashDelay } from "../../../../src/internal/checks/divergence/hashState.ts"

const definition = {
  commands: { Bid: Replicated.command({}) },
  queries: { Fees: Replicated.query({ success: Schema.Int }) }
}
const Old = Schema.Struct({ bids: Schema.Int })
const New = Schema.Struct({ bids: Schema.Int, fees: Schema.Int })
class Before extends Replicated.Service<Before>()("app/Lot", { ...definition, state: Old }) {}
class After extends Replicated.Service<Before>()("app/Lot", { ...definition, state: New }) {}

const before = Before.toLayer(
  { bids: 0 },
  { Bid: ({ bids }) => [{ bids: bids + 1 }, undefined], Fees: ({ bids }) => 2 * bids }
)

/** Only a `fee` of 2 agrees with the handler. */
const after = (fee: number, hasSteps: boolean) =>
  After.toLayer(
    { bids: 0, fees: 0 },
    { Bid: ({ bids, fees }) => [{ bids: bids + 1, fees: fees + 2 }, undefined], Fees: ({ fees }) => fees },
    {
      migrations: [
        hasSteps
          ? Migration.set("fees", Schema.Int, { row: Old.fields }, ({ bids }) => fee * bids)
          : Replicated.migrateFrom(Old, ({ bids }) => ({ bids, fees: fee * bids }))
      ]
    }
  )

const ids = ["n1", "n2", "n3"]
const settle = Effect.sleep("5 seconds")
type Release = "old" | "right" | "wrong"

describe.each(
  [
    { isNamed: true, how: "stop", hasSteps: false },
    { isNamed: false, how: "kill", hasSteps: true }
  ] as const
)("a migration (%o)", ({ hasSteps, how, isNamed }) => {
  const releases = { old: before, right: after(2, hasSteps), wrong: after(0, hasSteps) }

  const toolsOf = (
    cluster: TestCluster.ScenarioCluster<Before>,
    deployed: Map<string, Release>,
    log: Array<string>
  ) => {
    const bid = (id: string) => cluster.node(id).run(Before.use((lot) => lot.Bid()))
    const feesOn = (id: string) => cluster.node(id).run(Before.use((lot) => lot.Fees()))
    const stop = (id: string) => cluster.node(id)[how]
    const start = (release: Release, id: string) =>
      Effect.andThen(Effect.sync(() => deployed.set(id, release)), cluster.start(id))
    const deploy = (release: Release, ...members: Array<string>) =>
      Effect.all([...members.map(stop), ...members.map((id) => start(release, id)), settle])
    const snapshot = (id: string) => cluster.node(id).run(Raft.Raft.use((raft) => raft.snapshot))
    /** Gives the member a snapshot at an entry of its own. */
    const prepare = (id: string) => Effect.all([bid(id), settle, snapshot(id)])
    const roll = (release: Release, ...members: Array<string>) =>
      Effect.forEach(members, (id) => Effect.all([prepare(id), deploy(release, id)]))
    const fees = Effect.forEach(ids, (id) => Effect.orElseSucceed(feesOn(id), () => "down"))
    return { bid, cluster, deploy, fees, feesOn, log, prepare, roll, snapshot, start, stop }
  }

  const test = (
    title: string,
    body: (tools: ReturnType<typeof toolsOf>) => Generator<Effect.Effect<unknown, unknown>, void, never>,
    hashMillis = 0
  ) =>
    it.effect(title, () => {
      const deployed = new Map<string, Release>()
      const log: Array<string> = []
      const logger = Logger.make(({ logLevel, message }) => {
        if (logLevel !== "Info") log.push(String(message))
      })
      const layer = (node: Raft.Options) => {
        const version = deployed.get(node.id) ?? "old"
        const options = { ...node, ...(isNamed && { attributes: { version } }) }
        const delay = Layer.succeed(HashDelay, hashMillis > 0 ? Effect.sleep(hashMillis) : Effect.void)
        return Layer.provide(releases[version](options), [Logger.layer([logger]), delay])
      }
      return TestCluster.scenario(layer, (cluster) =>
        Effect.gen(function*() {
          yield* settle
          yield* Effect.gen(() => body(toolsOf(cluster, deployed, log)))
          assert.notMatch(log.join("\n"), /(has|have) diverged/)
        })).pipe(Effect.provide(Logger.layer([])))
    })

  test("stops the second member if it is wrong, and the remedy works", function*({ deploy, fees, log, roll }) {
    yield* roll("wrong", "n1", "n2")
    assert.deepStrictEqual(yield* fees, [2, "down", 4])
    assert.match(log.join(), /after the migration of app\/Lot from state version 1 .* differs from that of n1/)
    assert.include(log.join(), hasSteps ? `Migration.set("fees"` : "migrateFrom")
    yield* Effect.all([deploy("old", "n2"), deploy("old", "n1")])
    assert.deepStrictEqual(yield* fees, [4, 4, 4])
    for (const id of ids) yield* deploy("right", id)
    assert.deepStrictEqual(yield* fees, [4, 4, 4])
  })

  test("keeps the same member stopped after restarts", function*({ deploy, fees, roll }) {
    yield* roll("wrong", "n2", "n1")
    for (const id of ["n1", "n2", "n1"]) {
      yield* deploy("wrong", id)
      assert.deepStrictEqual(yield* fees, ["down", 2, 4])
    }
  })

  test("leaves one member serving if two others outvote it", function*({ bid, deploy, fees, prepare, roll, snapshot }) {
    yield* Effect.all([roll("wrong", "n3"), prepare("n1"), snapshot("n2"), deploy("wrong", "n1", "n2"), bid("n3")])
    assert.deepStrictEqual(yield* fees, ["down", "down", 4])
  })

  for (const members of [["n1", "n2"], ids]) {
    test(
      `leaves one of ${members.length} members serving if they migrate together`,
      function*({ cluster, deploy, fees, prepare }) {
        yield* Effect.forEach(members, prepare)
        // Without a checkpoint, only the peers can show the difference.
        for (const id of members) yield* cluster.node(id).kill
        yield* deploy("wrong", ...members)
        assert.deepStrictEqual(yield* fees, members === ids ? [4, "down", "down"] : [2, "down", 4])
      }
    )
  }

  test("stops the first member if it was down while the second migrated", function*({ fees, roll, start, stop }) {
    yield* Effect.all([roll("wrong", "n1"), stop("n1"), settle, roll("wrong", "n2"), start("wrong", "n1"), settle])
    assert.deepStrictEqual(yield* fees, ["down", 0, 4])
  })

  test("does not make the first member wait for slow hashes", function*({ feesOn, prepare, start, stop }) {
    yield* Effect.all([prepare("n1"), stop("n1"), start("right", "n1")])
    assert.strictEqual(yield* feesOn("n1"), 2)
  }, 20_000)

  for (const release of ["right", "wrong"] as const) {
    test(`makes the second member wait for slow hashes if it is ${release}`, function*({ deploy, fees, prepare }) {
      const hashing = Effect.sleep("90 seconds")
      yield* Effect.all([prepare("n1"), prepare("n2"), hashing, deploy("right", "n1"), hashing, deploy(release, "n2")])
      assert.deepStrictEqual(yield* fees, [4, "down", 4])
      yield* hashing
      assert.deepStrictEqual(yield* fees, [4, release === "right" ? 4 : "down", 4])
    }, 20_000)
  }

  test("does not repeat the wait of members that have migrated together", function*({ deploy, fees, prepare }) {
    const hashing = Effect.sleep("60 seconds")
    yield* Effect.all([...ids.map(prepare), hashing, deploy("right", ...ids), hashing, deploy("right", ...ids)])
    assert.deepStrictEqual(yield* fees, [6, 6, 6])
  }, 20_000)

  test("fails no request while a member is down if it is right", function*({ bid, fees, prepare, start, stop }) {
    yield* Effect.all([prepare("n3"), stop("n3"), settle])
    for (const id of ["n1", "n2"]) yield* Effect.all([prepare(id), stop(id), start("right", id), bid(id)])
    yield* start("right", "n3")
    assert.deepStrictEqual(yield* fees, [10, 10, 10])
  })
})

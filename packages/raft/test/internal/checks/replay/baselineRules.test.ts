/** A deployed migration step that has moved stops the first node, wherever that node's stored state is. */
import { TestCluster } from "@effect-raft/testing"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Logger, Schema } from "effect"
import { Migration, Raft, Replicated } from "effect-raft"
import * as Logs from "../../../../../../test/fixtures/Logs.ts"

const State = Schema.Struct({ cents: Schema.Int, fees: Schema.Int })
class Till extends Replicated.Service<Till>()("app/Till", {
  state: State,
  commands: { Sell: Replicated.command({}) },
  queries: { Cents: Replicated.query({ success: Schema.Int }) }
}) {}

/** `Till` without its command. A member must fetch the state that the logged commands have led to. */
class Closed extends Replicated.Service<Till>()("app/Till", {
  state: State,
  commands: {},
  queries: { Cents: Replicated.query({ success: Schema.Int }) }
}) {}

const toCents = Migration.set("cents", Schema.Int, { row: { cents: Schema.Int } }, ({ cents }) => 100 * cents)
const addFees = Migration.set("fees", Schema.Int, {}, () => 0)

const release = (...migrations: ReadonlyArray<Migration.Migration>) =>
  Till.toLayer(
    { cents: 0, fees: 0 },
    { Sell: (till) => [{ ...till, cents: till.cents + 500 }, undefined], Cents: ({ cents }) => cents },
    { migrations }
  )

const closed = (...migrations: ReadonlyArray<Migration.Migration>) =>
  Closed.toLayer({ cents: 0, fees: 0 }, { Cents: ({ cents }) => cents }, { migrations })

const settle = Effect.sleep("5 seconds")

it.effect.each([
  { nodes: 1, stored: "a checkpoint" },
  { nodes: 3, stored: "a checkpoint" },
  { nodes: 3, stored: "a snapshot" },
  { nodes: 3, stored: "a fetched state" }
])("one of $nodes nodes with $stored stops for a moved step, and accepts the correction", ({ nodes, stored }) => {
  const log: Array<string> = []
  const edit = stored === "a fetched state" ? closed : release
  let deployed = release(toCents)
  return TestCluster.scenario(
    (options: Raft.Options) => Layer.provide(deployed(options), Logs.into(log)),
    (cluster) =>
      Effect.gen(function*() {
        const deploy = Effect.fnUntraced(function*(next: typeof deployed) {
          deployed = next
          // A killed member saves no checkpoint.
          yield* Effect.all([
            cluster.node("n1")[edit === closed ? "kill" : "stop"],
            Effect.ignore(cluster.start("n1")),
            settle
          ])
          return yield* Effect.orElseSucceed(cluster.node("n1").run(Till.use((till) => till.Cents())), () => "down")
        })
        yield* Effect.all([settle, cluster.node("n1").run(Till.use((till) => till.Sell())), settle])
        if (stored === "a snapshot") yield* cluster.node("n1").run(Raft.Raft.use((raft) => raft.snapshot))

        assert.strictEqual(yield* deploy(edit(addFees, toCents)), "down")
        assert.match(log.join(), /"set cents" as entry 1 of `migrations`, but that is now entry 2/)
        assert.strictEqual(yield* deploy(edit(addFees, toCents)), "down")
        assert.strictEqual(yield* deploy(edit(toCents, addFees)), 500)
      }),
    { nodes }
  ).pipe(Effect.provide(Logger.layer([])))
})

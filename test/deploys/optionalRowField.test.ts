/** What the guide says about rolling back a deploy that adds an optional field to a table's rows. */
import { TestCluster } from "@effect-raft/testing"
import * as ReleaseTest from "@effect-raft/testing/ReleaseTest"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Option, Schema } from "effect"
import { Raft, Replicated, Table } from "effect-raft"
import * as Logs from "../fixtures/Logs.ts"

const OldRows = Table.schema(Schema.Int, Schema.Struct({ id: Schema.Int }), { indexes: {} })
const Row = Schema.Struct({ id: Schema.Int, note: Schema.optionalKey(Schema.String) })
const Rows = Table.schema(Schema.Int, Row, { indexes: {} })
const command = Replicated.command({ payload: { id: Schema.Int } })

class Before
  extends Replicated.Service<Before>()("app/Rows", { state: OldRows, commands: { Put: command }, queries: {} })
{
  static readonly layer = Before.toLayer(Table.empty(OldRows), {
    Put: (rows, { id }) => [Table.set(rows, id, { id }), undefined]
  })
}

class After extends Replicated.Service<After>()("app/Rows", {
  state: Rows,
  commands: { Put: Replicated.command({ payload: Row.fields }), Note: command },
  queries: {}
}) {
  static readonly layer = After.toLayer(Table.empty(Rows), {
    Put: (rows, row) => [Table.set(rows, row.id, row), undefined],
    Note: (rows, { id }) => [Table.set(rows, id, { id, note: "new" }), undefined]
  })
}

/** Both versions have the same service key, so `Put` also reaches a node with the old version. */
const client = Effect.map(Effect.serviceOption(After), Option.getOrThrow)
const calls = {
  Put: Effect.flatMap(client, (rows) => rows.Put({ id: 1 })),
  "Put with a note": Effect.flatMap(client, (rows) => rows.Put({ id: 1, note: "new" })),
  Note: Effect.flatMap(client, (rows) => rows.Note({ id: 1 }))
}

const cases = [
  { steps: ["Put with a note"], rollsBack: false },
  { steps: ["Put", "snapshot"], rollsBack: true },
  { steps: ["Note"], rollsBack: false },
  { steps: ["Note", "snapshot"], rollsBack: false },
  { steps: ["Note", "snapshot", "Put", "snapshot"], rollsBack: true }
] as const

for (const ids of [["n1"], ["n1", "n2", "n3"]]) {
  it.effect.each(cases)(`on ${ids.length} nodes: %j`, ({ rollsBack, steps }) => {
    let service: Replicated.NodeLayer<never> = Before.layer
    const logs: Array<string> = []
    const logger = Logs.into(logs)
    const layer = (options: Raft.Options) => Layer.provide(Replicated.node([service], options), logger)
    return TestCluster.scenario(layer, (cluster) => Effect.gen(function*() {
      const nodes = ids.map((id) => cluster.node(id))
      const call = (name: keyof typeof calls) => cluster.node("n1").run(calls[name])
      /** Returns whether every node has become ready. */
      const deploy = Effect.fnUntraced(function*(version: typeof service) {
        service = version
        for (const id of ids) {
          yield* cluster.node(id).stop
          const started = Effect.andThen(cluster.start(id), () => cluster.node(id).run(Raft.ready))
          if (!(yield* Effect.isSuccess(Effect.sandbox(Effect.timeout(started, "20 seconds"))))) return false
        }
        return true
      })

      yield* call("Put")
      assert.isTrue(yield* deploy(After.layer))
      for (const step of steps) {
        yield* Effect.sleep("1 second")
        if (step !== "snapshot") yield* call(step)
        else for (const node of nodes) yield* node.run(Raft.Raft.use((raft) => raft.snapshot))
      }
      assert.strictEqual(yield* deploy(Before.layer), rollsBack)
      if (rollsBack) return
      assert.match(logs.join("\n"), /app\/Rows/)
      assert.isTrue(yield* deploy(After.layer))
    }), { nodes: ids.length, seed: 1 })
  })
}

it.effect("ReleaseTest assumes that the field is written, so it reports no rollback", () =>
  Effect.gen(function*() {
    assert.isFalse((yield* ReleaseTest.rollback(Before.layer, After.layer)).isPossible)
  }))

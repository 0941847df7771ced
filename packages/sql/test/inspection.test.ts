import * as RunningClock from "@effect-raft/testing/RunningClock"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Logger, Schema, Stream } from "effect"
import { MemoryNetwork, MemoryStorage, Operator, Replicated } from "effect-raft"
import { Transport } from "effect-raft/Transport"
import { SqlClient } from "effect/sql"
import * as Sql from "../src/index.ts"

const service = "test/Notes"

class Notes extends Replicated.Service<Notes>()(service, {
  state: Schema.Array(Schema.String),
  commands: { Add: Replicated.command({ payload: { text: Schema.String } }) },
  queries: {}
}) {}

const notes = Notes.toLayer([], { Add: (all, { text }) => [[...all, text], undefined] }, { time: "date" })

it.effect("an operator inspects a typed service beside SQL", () =>
  Effect.gen(function*() {
    const transport = Layer.succeed(Transport, { join: MemoryNetwork.make({ seed: 1 }).join })
    const members = [{ id: "n1", address: "n1:1" }]
    const node = Replicated.node([Sql.service({ file: ":memory:" }), notes], { id: "n1", bootstrap: { members } })
    const services = yield* Layer.build(Layer.provide(node, [MemoryStorage.layer, transport]))
    yield* Context.get(services, Notes).Add({ text: "hello" })
    yield* Context.get(services, SqlClient.SqlClient)`CREATE TABLE t (a)`

    const remote = (yield* Effect.provide(Operator.connect({ members }), transport)).node("n1")
    assert.deepStrictEqual((yield* remote.services!).map(({ id }) => id), [service])
    assert.deepInclude(yield* remote.state!({ service, path: [0] }), { value: "hello" })
    const { bytes } = yield* remote.exportState!({ service })
    assert.include(yield* Stream.mkString(Stream.decodeText(bytes)), `\n{"path":[],"key":0,"value":"hello"}\n`)
  }).pipe(Effect.scoped, Effect.provide([RunningClock.layer, Logger.layer([])])))

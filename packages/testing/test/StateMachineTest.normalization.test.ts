/** Tests that the test kit normalizes states as a cluster of this version does. */
import * as StateMachineTest from "@effect-raft/testing/StateMachineTest"
import { assert, it } from "@effect/vitest"
import { Effect, Option, Schema } from "effect"
import { Replicated } from "effect-raft"

class Seats extends Replicated.Service<Seats>()("test/Seats", {
  state: Schema.Option(Schema.Struct({ row: Schema.Int })),
  commands: { Book: Replicated.command({ payload: { row: Schema.Int, note: Schema.String } }) },
  queries: { Fields: Replicated.query({ success: Schema.String }) }
}) {
  static readonly layer = Seats.toLayer(Option.none(), {
    Book: (_, booking) => [Option.some(booking), undefined],
    Fields: (seat) => Object.keys(Option.getOrElse(seat, () => ({}))).join()
  })
}

const subject = {
  machine: Seats.layer.machine,
  commands: [1, 2].map((row) => Seats.encodeCommand("Book", { row, note: "aisle" })),
  queries: [{ tag: "Fields", payload: {} }]
}

StateMachineTest.suite("a service that stores an undeclared field", subject)

it.effect("a history is recorded with normalization, and one from an older version replays without it", () =>
  Effect.gen(function*() {
    const { agreed, ...recorded } = yield* StateMachineTest.record(subject)
    assert.deepStrictEqual(recorded.answers, ["\"row\""])

    const histories = { current: { ...recorded, agreed }, older: { ...recorded, answers: ["\"row,note\""] } }
    const replays = StateMachineTest.cases({ ...subject, histories }).filter(([name]) => name.startsWith("reproduces"))
    assert.lengthOf(replays, 2)
    for (const [, replay] of replays) yield* replay
  }))

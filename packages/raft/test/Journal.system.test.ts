import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, Schema } from "effect"
import { Engine, Journal as EngineJournal } from "effect-raft/engine"
import * as Journal from "effect-raft/Journal"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Raft from "effect-raft/Raft"
import * as Replicated from "effect-raft/Replicated"
import { node as follower } from "./fixtures/Nodes.ts"

class Notes extends Replicated.Service<Notes>()("test/Notes", {
  state: Schema.String,
  commands: { Write: Replicated.command({ payload: { text: Schema.String }, success: Schema.Void }) },
  queries: {}
}) {
  static readonly layer = Notes.toLayer("", { Write: (_, { text }) => [text, undefined] })
}

const node = Notes.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "" }] } }).pipe(
  Layer.provide(MemoryStorage.layer),
  Layer.provide(MemoryNetwork.layerTransport),
  Layer.provide(MemoryNetwork.layer())
)

it.live("a node with a journal writer records a journal that replays to its final state", () =>
  Effect.gen(function*() {
    const lines: Array<string> = []
    const write = (line: string) => lines.push(line) > 0
    const services = yield* Layer.build(Layer.provide(node, Journal.layer(write)))
    yield* Context.get(services, Notes).Write({ text: "a confidential payload" })
    const { commit, last, term } = yield* Context.get(services, Raft.Raft).status

    const { fault, turns } = EngineJournal.replay(lines.join("\n"), Number.POSITIVE_INFINITY)

    const after = turns.at(-1)?.after
    assert.deepStrictEqual([fault, after?.commit, after?.log.last, after?.term], [undefined, commit, last, term])
    assert.notInclude(lines.join("\n"), "confidential")
  }))

it("a journal continues after a dropped line, even if its writer throws", () => {
  const lines: Array<string> = []
  const outcomes = ["kept", "lost", "kept", "thrown", "kept", "kept"]
  const step = EngineJournal.recording((line) => {
    const outcome = outcomes.shift()
    if (outcome === "thrown") throw new Error("ENOSPC: no space left on device")
    if (outcome === "kept") lines.push(line)
    return outcome === "kept"
  })
  let state = follower()
  for (let iteration = 0; iteration < 6; iteration++) {
    const now = Engine.deadline(state)
    state = step(state, [{ _tag: "Timer", now }])[0]
  }

  const { fault, turns } = EngineJournal.replay(lines.join("\n"), Number.POSITIVE_INFINITY)

  assert.deepStrictEqual([fault, turns.at(-1)?.after.electionDeadline], [undefined, state.electionDeadline])
})

/** Tests that a command meets the same checks by whichever way it comes to the log. */
import { RunningClock } from "@effect-raft/testing"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Context, Effect, Exit, Schema } from "effect"
import * as Raft from "effect-raft/Raft"
import { Busy } from "effect-raft/RaftError"
import * as Replicated from "effect-raft/Replicated"
import { Admission } from "../src/internal/commands/admission.ts"
import * as TypedCluster from "./TypedCluster.ts"

const success = Schema.Int
const queries = { Total: Replicated.query({ success }) }

/** The release that the nodes run. */
class Nodes extends Replicated.Service<Nodes>()("app/Notes", {
  state: Schema.Int,
  commands: { Add: Replicated.command({ payload: { note: Schema.Json }, success }) },
  queries
}) {
  static readonly layer = Nodes.toLayer(0, { Add: (total) => [total + 1, total + 1], Total: (total) => total })
}

const maxCommandBytes = 10_000
const deep = (levels: number): unknown => JSON.parse(`${"[".repeat(levels)}${"]".repeat(levels)}`)

/** What must not come into the log, and what each caller hears. */
const refusals = [
  [
    "a command that is too large",
    "Add",
    { note: "x".repeat(maxCommandBytes) },
    "Die",
    /a command of 1\d{4} bytes exceeds maxCommandBytes, which is 10000 here/
  ],
  ["a payload that is nested too deeply", "Add", { note: deep(2000) }, "Die", /nested more than 1000 levels/],
  ["a payload that does not fit its schema", "Add", { text: 1 }, "Die", /does not fit its schema/],
  ["a field that no member knows", "Add", { note: 1, isLoud: true }, "Busy", /isLoud/],
  ["a command that no member knows", "Clear", {}, "Busy", /no command .*Clear/]
] as const

/** What a member answers to a client, in the words of a caller on a node. */
const told = (response: string): readonly [tag: string, text: string] => {
  const { outcomes: [outcome] } = JSON.parse(response)
  return "died" in outcome ? ["Die", outcome.died] : ["Busy", outcome.absent ?? outcome.reason]
}

describe("a command that must not come into the log is refused", () => {
  for (const [what, tag, payload, expected, text] of refusals) {
    it.effect(`${what}, to a caller on a node and to a client`, () =>
      Effect.gen(function*() {
        const cluster = yield* TypedCluster.make({ maxCommandBytes })
        const nodes = yield* Effect.forEach(TypedCluster.ids, (id) => cluster.start(id, Nodes.layer))
        yield* cluster.lead("n2")
        for (const node of nodes) {
          const exit = yield* Effect.exit(Context.get(node, Raft.Raft).propose(JSON.stringify([tag, payload])))
          const error = Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
          assert.strictEqual(error instanceof Busy ? "Busy" : "Die", expected)
          assert.match(String(error), text)

          const request = {
            do: [["app/Notes", tag, payload]],
            key: "0123456789abcdef",
            first: 1,
            wait: 1000,
            speaks: 2
          }
          const [tagToClient, textToClient] = told(
            yield* Effect.provide(Replicated.answer(JSON.stringify(request)), node)
          )
          assert.strictEqual(tagToClient, expected)
          assert.match(textToClient, text)
          assert.strictEqual(yield* Context.get(node, Nodes).Total(), 0)
        }
      }).pipe(Effect.provide(RunningClock.layer), Effect.scoped))
  }
})

it("a door says why a command has to wait, to its caller and in the log", () => {
  const reason = "n3 has no command Add"
  const logged: Array<string> = []
  const checkFor = () => ({ isUniform: false, obstacle: () => ({ reason }) })
  const door = new Admission({ maxCommandBytes, checkFor, others: () => [], onBusy: (line) => void logged.push(line) })
  assert.deepStrictEqual(door.rejectionOf("[\"Add\",{}]", 10, true), new Busy({ retryAfter: 1000, reason }))
  assert.deepStrictEqual(logged, [reason])
})

it("a command that its node has encoded is looked at no more while all members know the same ones", () => {
  const checkFor = () => ({ isUniform: true, obstacle: () => assert.fail("it is looked at") })
  const door = new Admission({ maxCommandBytes, checkFor, others: () => [], onBusy: () => {} })
  assert.isUndefined(door.rejectionOf("[\"Add\",{}]", 10, true))
})

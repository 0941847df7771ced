/** Tests that the message of an exception reaches the node's log, and never an HTTP client. */
import { assert, it } from "@effect/vitest"
import { Cause, Effect, Layer, Logger, Result, Schema } from "effect"
import * as MemoryNetwork from "effect-raft/MemoryNetwork"
import * as MemoryStorage from "effect-raft/MemoryStorage"
import * as Replicated from "effect-raft/Replicated"

const secret = "ada@example.com"

const fail = (): never => {
  throw new Error(`the name is taken by ${secret}`)
}

class Taken extends Schema.TaggedError<Taken>()("Taken", { by: Schema.String }) {}

const Unsendable = Schema.String.check(Schema.makeFilter((text) => `${text} is private`))

class Users extends Replicated.Service<Users>()("app/Users", {
  state: Schema.String,
  commands: {
    Throw: Replicated.command({}),
    Refuse: Replicated.command({ error: Taken })
  },
  queries: { Read: Replicated.query({ success: Schema.String }), Mismatch: Replicated.query({ success: Unsendable }) }
}) {
  static readonly layer = Users.toLayer(secret, {
    Throw: fail,
    Refuse: (by) => Result.fail(new Taken({ by })),
    Read: fail,
    Mismatch: (state) => state
  })
}

const node = Users.layer({ id: "n1", bootstrap: { members: [{ id: "n1", address: "" }] } }).pipe(
  Layer.provide([MemoryStorage.layer, MemoryNetwork.layerTransport]),
  Layer.provide(MemoryNetwork.layer())
)

const call = (tag: string) => ["app/Users", tag, {}]
const command = (tag: string) => ({ do: [call(tag)], key: "0102030405060708", first: 1, wait: 5000, speaks: 3 })
const query = (tag: string) => ({ see: call(tag), seen: 0, wait: 5000, speaks: 3 })
const watch = (tag: string) => ({ ...query(tag), unlike: "" })

const send = Effect.fnUntraced(function*(request: object, allows: Replicated.Allowed = ["app/Users"]) {
  const logged: Array<string> = []
  const logger = Logger.make(({ cause }) => void logged.push(Cause.pretty(cause)))
  yield* Effect.exit((yield* Users).Refuse())
  const response = Replicated.handleRequest(JSON.stringify(request), { allows })
  return { response: yield* Effect.provide(response, Logger.layer([logger])), logged }
}, Effect.provide(node))

const cases: ReadonlyArray<readonly [string, object, Replicated.Allowed?]> = [
  ["a command", command("Throw")],
  ["a query", query("Read")],
  ["a batch of queries", { ...query("Read"), more: [call("Read"), call("Read")] }],
  ["a watch", watch("Read")],
  ["a multiplexed watch", { any: [watch("Read")], poll: "p", wait: 5000 }],
  ["a query's encoder", query("Mismatch")],
  ["a watch's encoder", watch("Mismatch")],
  ["the policy of a command", command("Refuse"), fail],
  ["the policy of a query", query("Read"), fail],
  ["the policy of a watch", watch("Read"), fail]
]

for (const [name, request, allows] of cases) {
  it.effect(`only the log has the exception of ${name}`, () =>
    Effect.gen(function*() {
      const { logged, response } = yield* send(request, allows)
      assert.notInclude(response, secret)
      assert.include(response, "the node's log has its message")
      assert.lengthOf(logged.filter((line) => line.includes(secret)), 1)
    }))
}

it.effect("a declared error reaches the client", () =>
  Effect.gen(function*() {
    const { logged, response } = yield* send(command("Refuse"))
    assert.deepStrictEqual(JSON.parse(response).outcomes, [{ refused: { _tag: "Taken", by: secret } }])
    assert.isEmpty(logged)
  }))

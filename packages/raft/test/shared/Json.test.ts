/** Keys with escape sequences arrive as they were sent, although `JSON.parse` of Node 24 confuses them. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Option, Schema, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import * as Json from "effect-raft/shared/Json"
import { readRequest } from "../../src/internal/remote/protocol/clientMessages.ts"

/** A backslash comes first: V8 then returns it in place of the keys that follow. */
const keys = ["\\", "\\", "\n", "\"", "\t", "a\\n", "a\nx", "\ue0000", "\u0000", "\ud800", "__proto__", "\":"]
const records = keys.map((key) => ({ b: 1, [key]: 2 }))

/**
 * Two objects as JSON, the first with a backslash as its key. V8 confuses keys only while it has seen a single key
 * after the field `unique`, so the strings must not come from objects.
 */
const confusable = (unique: string): ReadonlyArray<string> =>
  ["\\", "\n"].map((key) => `{"${unique}":1,${JSON.stringify(key)}:2}`)

describe("Json.parse", () => {
  it("does not return a key that it has parsed before", () => {
    const texts = confusable("onlyInParse")
    assert.deepStrictEqual(texts.map(Json.parse).map((value) => JSON.stringify(value)), texts)
  })

  it("returns every key as written, in order and at any depth", () => {
    for (const record of records) {
      const value = [record, { "\ue0001": record, "\r": ["\\\":", -1, null], z: JSON.stringify(record) }]
      for (const text of [JSON.stringify(value), JSON.stringify(value, null, 1).replaceAll("\": ", "\" : ")]) {
        assert.strictEqual(JSON.stringify(Json.parse(text)), JSON.stringify(value))
      }
    }
  })

  it.each(["{\"\\n\":}", "{\"\\x\":1}", "{\"\\n", "[\"\\n\":1]", "{\"\\n\":1}}"])("rejects %s", (text) => {
    assert.throws(() => Json.parse(text), SyntaxError)
  })
})

it("a member reads the escaped keys in a client's request unchanged", () => {
  for (const payload of [...confusable("onlyInRequest"), ...records.map((record) => JSON.stringify(record))]) {
    const request = `{"see":["test/Store","Get",${payload}],"seen":0,"wait":0}`
    assert.strictEqual(JSON.stringify(readRequest(request)), request)
  }
})

const Tags = Schema.Record(Schema.String, Schema.Int)

it.effect("a handler receives escaped keys unchanged from the log and from a snapshot", () =>
  Effect.gen(function*() {
    class Store extends Replicated.Service<Store>()("test/Store", {
      state: Schema.Struct({ last: Schema.Option(Tags), all: Schema.Array(Tags), current: Tags }),
      commands: { Set: Replicated.command({ payload: { tags: Tags } }) },
      queries: { Get: Replicated.query({ success: Schema.Unknown }) }
    }) {}
    const { machine } = Store.toLayer(
      { last: Option.none(), all: [], current: {} },
      {
        Set: ({ all }, { tags }) => [{ last: Option.some(tags), all: [...all, tags], current: tags }, undefined],
        Get: (state) => state
      }
    )
    const [first, live, restored] = [yield* machine, yield* machine, yield* machine]
    for (const [index, tags] of confusable("onlyInLog").entries()) {
      yield* first.apply([{ position: { term: 1, index }, payload: Buffer.from(`["Set",{"tags":${tags}}]`) }])
      assert.include(JSON.stringify(yield* first.read({ tag: "Get", payload: {} }, index)), `"current":${tags}`)
    }
    for (const [index, tags] of records.entries()) {
      yield* live.apply([{ position: { term: 1, index }, payload: Store.encodeCommand("Set", { tags }) }])
      yield* restored.restore(Stream.fromIterable(yield* Stream.runCollect(yield* live.snapshot)))
      const expected = { last: Option.some(tags), all: records.slice(0, index + 1), current: tags }
      for (const { read } of [live, restored]) {
        assert.deepStrictEqual(yield* read({ tag: "Get", payload: {} }, index), expected)
      }
    }
  }))

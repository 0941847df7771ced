/** Which platforms are refused, and that keys with escape sequences arrive as they were sent. */
import { assert, it, vi } from "@effect/vitest"
import { Effect, Option, Schema, Stream } from "effect"
import * as Replicated from "effect-raft/Replicated"
import * as Platform from "effect-raft/shared/Platform"
import * as TestNodes from "../../../../test/fixtures/TestNodes.ts"
import { readRequest } from "../../src/internal/remote/protocol/clientMessages.ts"

/** A backslash comes first: V8 13.6 then returns it in place of the keys that follow. */
const keys = ["\\", "\\", "\n", "\"", "\t", "a\\n", "a\nx", "\ue0000", "\u0000", "\ud800", "__proto__", "\":"]
const records = keys.map((key) => ({ b: 1, [key]: 2 }))

/**
 * Two objects as JSON, the first with a backslash as its key. V8 confuses keys only while it has seen a single key
 * after the field `unique`, so the strings must not come from objects.
 */
const confusable = (unique: string): ReadonlyArray<string> =>
  ["\\", "\n"].map((key) => `{"${unique}":1,${JSON.stringify(key)}:2}`)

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

it.each([
  { versions: { node: "24.21.0", v8: "13.6" }, isRefused: true },
  { versions: { node: "26.9.0", v8: "14.6" }, isRefused: true },
  { versions: { node: "26.14.2", v8: "14.6" }, isRefused: true },
  { versions: { node: "26.15.0", v8: "14.6" }, isRefused: false },
  { versions: { node: "27.0.0-nightly", v8: "15.0" }, isRefused: false },
  { versions: { node: "26.12.1", v8: "14.6", bun: "1.5.0" }, isRefused: false },
  { versions: { node: "26.5.1", v8: "15.8", deno: "2.9.11" }, isRefused: false },
  { versions: { node: "22.19.0", v8: "" }, isRefused: false },
  { versions: {}, isRefused: false }
])("a process with $versions is refused: $isRefused", ({ isRefused, versions }) => {
  vi.stubGlobal("process", { versions })
  const reason = Platform.whyUnsupported()
  vi.unstubAllGlobals()
  assert.strictEqual(reason !== undefined, isRefused)
})

it.effect("a node with its own state machine refuses to start on an older Node", () =>
  Effect.gen(function*() {
    yield* Effect.addFinalizer(() => Effect.sync(() => vi.unstubAllGlobals()))
    const versions = { ...process.versions, node: "26.14.0" }
    vi.stubGlobal("process", Object.create(process, { versions: { value: versions } }))
    const defect = yield* Effect.catchDefect(TestNodes.make(), Effect.succeed)
    assert.include(String(defect), "needs Node 26.15 or later, but this is Node 26.14.0")
  }))

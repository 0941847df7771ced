/**
 * Sends values at the depth limit through the log, the state, the hash and a snapshot. Prints each case that passes.
 */
import { Effect, HashMap, Logger, Option, Schema } from "effect"
import * as Replicated from "effect-raft/Replicated"
import assert from "node:assert"

type Codec = Schema.Codec<unknown, unknown>

const recursive = (of: (self: Codec) => Codec): Codec => {
  const schema: Codec = of(Schema.suspend(() => schema))
  return schema
}

const nest = (levels: number, leaf: unknown, wrap: (next: unknown) => unknown = (next) => ({ next })): unknown =>
  Array.from({ length: levels }).reduce((value) => wrap(value), leaf)

const Leaf = Schema.Struct({ value: Schema.Int })
const Untagged = recursive((next) => Schema.Union([Leaf, Schema.Struct({ next })]))
const Wrapped = recursive((self) =>
  Schema.Union([Leaf, Schema.Struct({ next: Schema.optional(Schema.Union([Schema.Boolean, Schema.Union([self])])) })])
)
/** Each level parses `next` for the first member, fails, and parses it again for the second. */
const Backtracking = recursive((next) =>
  Schema.Union([Schema.Struct({ next, a: Schema.Int }), Schema.Struct({ next }), Leaf])
)
const next: Codec = Schema.suspend((): Codec => Schema.Union([Leaf, Link]))
class Link extends Schema.Class<Link>("Link")({ next }) {}

const leaf = { value: 1 }
const cases: Record<string, readonly [schema: Codec, value: unknown]> = {
  untagged: [Untagged, nest(995, leaf)],
  invalid: [Untagged, nest(995, { value: 0.5 })],
  wrapped: [Wrapped, nest(995, leaf)],
  backtracking: [Backtracking, nest(100, leaf)],
  invalidBacktracking: [Backtracking, nest(100, { value: 0.5 })],
  string: [Schema.fromJsonString(Untagged), nest(995, leaf)],
  instance: [Link, nest(995, leaf, (next) => new Link({ next }))],
  // Effect validates these again at each level, which takes too long at the limit.
  option: [recursive(Schema.Option), nest(100, Option.none(), Option.some)],
  map: [
    recursive((self) => Schema.HashMap(Schema.Int, self)),
    nest(100, HashMap.empty(), (value) => HashMap.make([1, value]))
  ],
  json: [Schema.Json, nest(995, -0, (value) => ({ "\n": value }))]
}

const run = Effect.fnUntraced(function*([name, [schema, value]]: readonly [string, readonly [Codec, unknown]]) {
  const Deep = Replicated.Service()("test/Deep", {
    state: Schema.Array(schema),
    commands: { Store: Replicated.command({}), Send: Replicated.command({ payload: { value: schema } }) },
    queries: {}
  })
  const layer = Deep.toLayer([], { Store: () => [[value], undefined], Send: (state) => [state, undefined] })
  const [live, restored] = [yield* layer.machine, yield* layer.machine]
  const sent = name.startsWith("invalid") ? [] : [Deep.encodeCommand("Send", { value })]
  const commands = [Deep.encodeCommand("Store", {}), ...sent]
  for (const agreed of [[], live.abilities ?? []]) {
    yield* live.agree?.(agreed) ?? Effect.void
    const replies = yield* live.apply(commands.map((payload, index) => ({ position: { term: 1, index }, payload })))
    const fails = name.startsWith("invalid") && agreed.length > 0
    assert.ok(replies.every((reply) => (reply !== undefined) === fails), name)
  }
  yield* restored.restore(yield* live.snapshot)
  const [one, other] = [live, restored].map(({ keep }) => Buffer.concat([...keep?.()?.bytes() ?? []]))
  assert.deepStrictEqual(one, other, name)
  console.log(name)
})

await Effect.runPromise(Effect.provide(Effect.forEach(Object.entries(cases), run), Logger.layer([])))

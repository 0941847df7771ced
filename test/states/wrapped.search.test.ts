/** Metamorphic test: wrapping a state schema changes neither which commands succeed nor what a handler observes. */
import { assert, it } from "@effect/vitest"
import { Chunk, Effect, identity, Logger, Option, Schema } from "effect"
import * as Replicated from "effect-raft/Replicated"
import type { StateMachine } from "effect-raft/StateMachine"
import * as Seeds from "../fixtures/Seeds.ts"
import { cases } from "./Classes.ts"
import { classes, generate, type Generated, observe, randomOf } from "./Generated.ts"

type Codec = Schema.Codec<unknown, unknown>

type Wrapper = readonly [
  schemaOf: (schema: Codec) => Codec,
  wrap: (value: unknown) => unknown,
  unwrap: (wrapped: unknown) => unknown
]

const wrappers: Record<string, Wrapper> = {
  suspend: [(schema) => Schema.suspend(() => schema), identity, identity],
  Chunk: [Schema.Chunk, Chunk.of, (chunk) => Chunk.headUnsafe(Object(chunk))],
  Option: [Schema.Option, Option.some, (option) => Option.getOrThrow(Object(option))],
  Array: [Schema.Array, (value) => [value], (array) => Object(array)[0]]
}

const hashOf = ({ keep }: StateMachine["Service"]) => [...keep?.()?.bytes() ?? assert.fail()].join("")

/** Applies generated commands. After each one, asserts that a restored machine equals the live machine. */
const run = Effect.fnUntraced(function*(
  { next, schema }: Generated,
  [schemaOf, wrap, unwrap]: Wrapper,
  round: number,
  look: (values: ReadonlyArray<unknown>) => string = observe
) {
  const Any = Replicated.Service()("test/Any", {
    state: Schema.Array(schemaOf(schema)),
    commands: { Next: Replicated.command({}) },
    queries: { Observe: Replicated.query({ success: Schema.String }) }
  })
  const { machine } = Any.toLayer([], {
    Next: (state, _, { index }) => [[wrap(next(randomOf(round * 101 + index), state.map(unwrap)[0]))], undefined],
    Observe: (state) => look(state.map(unwrap))
  })
  const [live, restored] = [yield* machine, yield* machine]
  for (const { abilities = [], agree } of [live, restored]) yield* agree?.(abilities) ?? Effect.void
  const [payload, query] = [Any.encodeCommand("Next", {}), { tag: "Observe", payload: {} }]
  const steps: Array<string> = []
  for (let index = 1; index <= 6; index++) {
    const [reply] = yield* live.apply([{ position: { term: 1, index }, payload }])
    const observed = yield* live.read(query, index)
    yield* restored.restore(yield* live.snapshot)
    assert.strictEqual(hashOf(restored), hashOf(live))
    assert.strictEqual(yield* restored.read(query, index), observed)
    steps.push(`${reply === undefined ? "kept" : "rejected"} ${String(observed)}`)
  }
  return { steps, form: live.keep?.()?.form, hash: hashOf(live) }
}, Effect.provide(Logger.layer([])))

it.effect.each(Array.from({ length: Seeds.amount(66, 900, 11) }, (_, round) => round))(
  "schema %i",
  (round) =>
    Effect.gen(function*() {
      const generated = generate(randomOf(round), round % 3, classes[round % 11])
      const bare = yield* run(generated, [identity, identity, identity], round)
      for (const [name, wrapper] of Object.entries(wrappers)) {
        const { form, hash, steps } = yield* run(generated, wrapper, round)
        // Under `suspend` or `Chunk`, an instance that was built with `disableChecks` counts as valid.
        const unchecked = steps.findIndex((step, at) =>
          /^kept .*Pair\(.*number:0\.5/.test(step) && bare.steps[at]?.startsWith("rejected")
        )
        const end = unchecked < 0 ? undefined : unchecked
        assert.deepStrictEqual(steps.slice(0, end), bare.steps.slice(0, end), name)
        if (end !== undefined) continue
        if (form === bare.form) assert.strictEqual(hash, bare.hash, `${name} changes the hash but not the fingerprint`)
      }
    })
)

const [Narrow, Wide] = [{ a: Schema.Int }, { a: Schema.Int, b: Schema.Int }]
const withFields = [(value: unknown) => ({ value, a: 1, b: 2 }), (struct: unknown) => Object(struct).value] as const

/** An undeclared property, such as a cache, must not change the member that these unions select. */
const unions: Record<string, Wrapper> = {
  "inside a union": [
    (value) => Schema.Union([Schema.Struct({ value, ...Narrow }), Schema.Struct({ value, ...Wide })]),
    ...withFields
  ],
  "beside a union": [
    (value) => Schema.suspend(() => Schema.Tuple([value, Schema.Union([Schema.Struct(Narrow), Schema.Struct(Wide)])])),
    (value) => [value, { a: 1, b: 2 }],
    (pair) => Object(pair)[0]
  ]
}

for (const [title, schema, create, verdict] of cases) {
  it.effect(`${title} is ${verdict}`, () =>
    Effect.gen(function*() {
      const bare: Wrapper = [identity, identity, identity]
      // Later commands store the live value again, after a query has filled its cache.
      const generated: Generated = { schema, next: (_, old) => old ?? create() }
      for (const [name, wrapper] of Object.entries({ bare, ...wrappers, ...unions })) {
        const { steps } = yield* run(generated, wrapper, 0, (values) => values.map((each) => Object(each).view).join())
        const expected = `${verdict} ${verdict === "kept" ? create().view : ""}`
        assert.deepStrictEqual([...new Set(steps)], [expected], name)
      }
    }))
}
